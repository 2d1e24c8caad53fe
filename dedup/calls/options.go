package calls

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/provider/request"
)

const (
	defaultTimeout = 10 * time.Second

	// maxStep and maxKey are in bytes.
	maxStep = 255
	maxKey  = 255
)

// NoKeys is the [Options.KeyTTL] of a provider that has no idempotency keys.
const NoKeys time.Duration = -1

// Func makes the call, with key as its idempotency key. The ledger stores
// result and distinguishes nil from empty. The package documentation explains
// how errors are interpreted.
//
// A Func must send nothing after ctx ends.
type Func func(ctx context.Context, key string) (result []byte, err error)

// Answer is the provider's statement on whether a call was done.
type Answer int

// The answers of [Options.WasItDone].
const (
	// Unclear: the provider cannot tell. The call goes to an operator, unless
	// nothing was sent.
	Unclear Answer = iota
	// No: it was not done, and never will be.
	No
	// Yes: it was done.
	Yes
)

// Options holds the settings of one call. KeyTTL is required, unless AskFirst is set.
// [Stripe], [Adyen], [PayPal] and [Mollie] return the options for those providers.
type Options struct {
	// Timeout limits the context of the call, and that of WasItDone. It should
	// exceed the provider's longest processing time. Defaults to 10 s.
	Timeout time.Duration

	// KeyTTL is how long the provider remembers an idempotency key, or [NoKeys] if it has
	// none. Within this time, a call with an unknown outcome is repeated under the same key.
	// Any negative value means NoKeys. It is required, unless AskFirst is set.
	KeyTTL time.Duration

	// KeyInBody states that the function sends the idempotency key in the request's body or
	// URL, as Square and AWS expect it. The ledger sees only headers. So if KeyInBody is
	// false, it does not repeat a call whose HTTP requests had the key in no header. Also set it
	// if the function changes the key before it sends it, as by hashing it.
	KeyInBody bool

	// WasItDone asks the provider about a call whose unknown outcome a repeat
	// cannot resolve. With Yes it also returns the result. The ledger calls it
	// after [Call.Deadline]. If it fails, the next attempt calls it again. If it
	// is nil, such calls go to an operator.
	WasItDone func(ctx context.Context, c Call) (result []byte, answer Answer, err error)

	// AskFirst makes the ledger call WasItDone before every attempt, including the
	// first. Use it for a provider that has no idempotency keys but can look up
	// your own reference, such as an invoice number.
	//
	// Derive that reference in Key. After [No] the ledger makes the call, so WasItDone must answer No
	// only if an earlier request can no longer take effect. If new work takes a while to appear in the
	// provider's search, return an error marked by handler.RetryAfter instead.
	//
	// One risk remains without keys. A process can freeze just before it sends, and resume after
	// another process has made the call. The provider then does the work twice.
	AskFirst bool

	// Key derives the idempotency key from the other fields of the call. It must
	// be deterministic and return 1 to 255 printable ASCII characters. Defaults to
	// a hash of consumer, message id, step and [Call.Generation], formatted as a UUID.
	// The hash reveals nothing about the message. It includes neither database nor schema, so
	// message ids must be unique across all databases and tenants that share a provider's account.
	//
	// Providers store refusals too, so a call needs a new key after a refusal. For a provider with
	// idempotency keys, the result must therefore include [Call.Generation].
	Key func(c Call) string

	// IsDuplicate reports whether a permanent error of the call means that the provider
	// received the request before. Such a refusal never leads to a new key, even on the
	// first attempt. The call is done if WasItDone answers Yes, and otherwise needs an operator.
	// If IsDuplicate is nil, a refusal of the first attempt means that nothing was done.
	IsDuplicate func(err error) bool

	// RateLimitMeansNotDone states that the provider does nothing for a request that it refuses
	// with 429. That includes each other form of a rate limit in package httpbreaker. The call then
	// stays as it was before that request, so an earlier unknown outcome stays unknown.
	//
	// It does not apply if the function has sent more than one HTTP request, or has followed a
	// redirect. An SDK's retry counts too, but no request without an effect. The ledger sees only requests
	// of net/http with the call's context, so any other client must not retry.
	//
	// If it is false, a 429 has an unknown outcome. Without idempotency keys and
	// WasItDone, an operator must then resolve the call. With keys, the ledger repeats the call,
	// but an operator is still needed if the provider refuses that repeat for another reason. The
	// setting avoids the operator in both cases.
	RateLimitMeansNotDone bool

	extras //nolint:unused // request.ExtrasOf reaches it through an interface
}

// extras holds the options that only package provider uses.
type extras = request.ExtrasHandle //nolint:unused // Options embeds it

func (o Options) withDefaults() Options {
	o.Timeout = cmp.Or(o.Timeout, defaultTimeout)
	return o
}

// reliesOnKey reports whether the ledger may repeat a call with an unknown outcome under its idempotency key.
// With AskFirst it asks the provider instead.
func (o Options) reliesOnKey() bool { return o.KeyTTL > 0 && !o.AskFirst }

// Check validates a step and its options as [Ledger.Do] does, so that a program
// can detect mistakes at startup.
func (l *Ledger) Check(step string, o Options) error {
	o = o.withDefaults()
	var errs []error
	if err := checkStep(step); err != nil {
		errs = append(errs, err)
	}
	if o.Timeout < 0 {
		errs = append(errs, fmt.Errorf("timeout is %s; it must be positive", o.Timeout))
	}
	whole := o.Timeout + l.cfg.Grace
	if l.cfg.Lease > 0 && l.cfg.Lease < whole {
		errs = append(errs, fmt.Errorf("timeout %s plus grace %s exceeds the lease %s: increase the lease or reduce the timeout", o.Timeout, l.cfg.Grace, l.cfg.Lease))
	}
	if o.KeyTTL == 0 && !o.AskFirst {
		errs = append(errs, errors.New("KeyTTL is not set: if the provider has idempotency keys, set it to their lifetime, such as KeyTTL: time.Hour, "+
			"and add KeyInBody: true if the key is sent in the body or the URL; otherwise set KeyTTL: calls.NoKeys"))
	}
	if o.KeyTTL > 0 && o.KeyTTL <= whole {
		errs = append(errs, fmt.Errorf("KeyTTL is %s; it must exceed timeout plus grace (%s), or be calls.NoKeys if the provider has no idempotency keys", o.KeyTTL, whole))
	}
	if o.AskFirst && o.WasItDone == nil {
		errs = append(errs, errors.New("AskFirst requires WasItDone"))
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("call %.64q: %w", step, err)
	}
	return nil
}

func checkStep(step string) error {
	switch {
	case strings.TrimSpace(step) == "":
		return errors.New("step name is empty")
	case len(step) > maxStep:
		return fmt.Errorf("step name has %d bytes, at most %d are allowed", len(step), maxStep)
	case !msgrow.Storable(step):
		return errors.New("step name must be UTF-8 without NUL")
	}
	return nil
}
