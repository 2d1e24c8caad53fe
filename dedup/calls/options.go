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

// Func makes the call, with key as its idempotency key. The call ledger stores result and
// distinguishes nil from empty. The package documentation explains how errors are interpreted.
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

// Options holds the settings for a single call. KeyTTL is required unless AskFirst is set.
// [Stripe], [Adyen], [PayPal] and [Mollie] return preset options for those providers.
type Options struct {
	// Timeout is the context timeout for the call, and for WasItDone. It should be longer than the
	// provider's longest processing time. Defaults to 10 s.
	Timeout time.Duration

	// KeyTTL is how long the provider remembers an idempotency key, or [NoKeys] if the provider
	// does not support idempotency keys. If a call's outcome is unknown, Semel repeats the call
	// with the same key during this period. Any negative value means NoKeys. You must set this
	// field unless you set AskFirst.
	KeyTTL time.Duration

	// KeyInBody declares that your function sends the idempotency key in the request's body or URL,
	// as Square and AWS require. Semel can see only the headers, so without this setting it does
	// not repeat a call unless the call's HTTP requests carried the key in a header. Also set this
	// field if your function changes the key before sending it, for example by hashing it.
	KeyInBody bool

	// WasItDone asks the provider whether a call took effect, for cases where Semel cannot find out
	// by repeating the call. If the answer is Yes, the function also returns the call's result.
	// Semel calls the function only after [Call.Deadline]. If the function fails, the next attempt
	// calls it again. By default, an operator must resolve a call whose outcome remains unknown.
	WasItDone func(ctx context.Context, c Call) (result []byte, answer Answer, err error)

	// AskFirst makes Semel call WasItDone before every attempt, including the first. Use it if the
	// provider does not support idempotency keys, but lets you look up your own reference, such as
	// an invoice number.
	//
	// Derive that reference in Key. If WasItDone returns [No], Semel makes the call, so WasItDone
	// must return No only if an earlier request can no longer take effect. If recent operations
	// take time to appear in the provider's search results, return an error that is marked with
	// handler.RetryAfter instead.
	//
	// Without idempotency keys, one risk remains. A process can freeze just before it sends its
	// request, and resume after another process has made the call. The provider then does the work
	// twice.
	AskFirst bool

	// Key derives the idempotency key from the other fields of the call. It must be deterministic,
	// and must return 1 to 255 printable ASCII characters. Defaults to a hash of the consumer, the
	// message id, the step and [Call.Generation], formatted as a UUID.
	//
	// That hash reveals nothing about the message. It does not include the database or the schema,
	// so message ids must be unique across all databases and tenants that share one account at the
	// provider.
	//
	// Providers also store rejections under the idempotency key, so a rejected call needs a new
	// key. If the provider supports idempotency keys, your key must therefore include
	// [Call.Generation].
	Key func(c Call) string

	// IsDuplicate reports whether a permanent error means that the provider has already received
	// this request. After a duplicate error, Semel never gives the call a new key, even if this was
	// the first attempt. If WasItDone returns Yes, the call counts as done. Otherwise, an operator
	// must resolve it. By default, Semel assumes that a request rejected on the first attempt had
	// no effect.
	IsDuplicate func(err error) bool

	// RateLimitMeansNotDone declares that a request has no effect if the provider rejects it with a
	// 429. This also covers the other rate limit responses that package httpbreaker recognises.
	// After such a rejection, the call returns to the state it was in before the request, so an
	// earlier unknown outcome remains unknown.
	//
	// The setting does not apply if your function has sent more than one HTTP request, or has
	// followed a redirect. A retry inside an SDK counts as an additional request, but a request
	// without side effects does not. Semel sees only requests that are sent with net/http and the
	// call's context, so any other client must not retry.
	//
	// Without this setting, the outcome after a 429 is unknown. If the provider does not support
	// idempotency keys and WasItDone is not set, an operator must then resolve the call. If the
	// provider supports keys, Semel repeats the call, but an operator is still needed if the
	// provider rejects the repeat for another reason. With this setting, neither case needs an
	// operator.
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
