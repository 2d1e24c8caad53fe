package provider

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/provider/request"
	"github.com/semel-go/semel/internal/typed"
)

// defaultStep must never change, or each message that is retried after the upgrade would make its call again.
const defaultStep = "call"

// Call changes something at a provider, once for each message. T is the type of the message's payload, and R
// that of the result. Set one of Request, RequestWithKey and Send, and then call [Call.At].
//
// If T has a method Validate() error, it runs before the call, and an invalid message becomes a dead letter.
//
// # The result
//
// Give R only the fields that you need. The call ledger stores R as JSON instead of the whole
// response, which might contain a secret. If a retry finds that stored result, Then receives it
// without a second call. Use struct{} if you do not need a result, and []byte to keep the response
// unchanged. A field with the tag json:"-" is not stored, and is zero in Then.
//
// A response must match R according to the rules of [handler.JSON], and have a key for at least one
// field of a struct. A nested struct that is null or empty, as in {"data":null}, does not count
// unless its field is a pointer. The package documentation explains what happens to a response that
// does not match.
//
// The other fields stay zero if their keys are missing. So if the provider can report an error with
// a 200, give R a method Validate() error that requires a success, such as an id. A result that
// fails validation is treated as a response that does not match R.
type Call[T, R any] struct {
	// If reports whether the call is still needed, for example because the invoice is unpaid. It is
	// optional, and must have no side effects. If it returns false, neither the call nor Then runs.
	// Once it has returned false for a message, it must keep returning false.
	//
	// Once a request may have taken effect, Semel completes the call, and passes its result to
	// Then. So after a 503, a customer who has paid in the meantime is still charged. Then must
	// check again, and undo a call that is no longer needed. Setting WasItDone makes this case
	// rarer.
	If func(ctx context.Context, value T) (needed bool, err error)

	// Request builds the HTTP request. It must depend only on value, so that a repeat is the same request.
	// It must not be a GET or a HEAD: use a [Read] to fetch something.
	Request func(value T) Request

	// RequestWithKey is used instead of Request for a provider that takes the idempotency key in
	// the body or the path. Set KeyInBody in the options too. A request that does not contain its
	// key is then not sent.
	RequestWithKey func(key string, value T) Request

	// Send is used instead of Request for an SDK, or for another protocol such as SMTP. Give an SDK
	// the result of [Provider.SDKClient], and pass ctx and key on to it.
	//
	// Its error tells Semel what has happened at the provider, in the same way as the error from a
	// [calls.Func]. Mark it with [handler.Permanent] if the provider has rejected the request and
	// done nothing, and with [calls.NotSent] if the request has not reached the provider. After any
	// other error, the outcome is unknown. Return a decline, such as a declined card, as a result
	// and not as an error.
	Send func(ctx context.Context, key string, value T) (R, error)

	// Declines lists the HTTP statuses that are ordinary results, such as 402 for a declined card.
	// R then needs a method Declined() bool. Such a response reaches Then only if its body matches
	// R and Declined returns true. Otherwise it counts as a rejection, and the message becomes a
	// dead letter.
	//
	// If an earlier request has an unknown outcome, only a 402 can be a decline. Another status, such as 422,
	// may mean that the earlier request has succeeded and used the key. WasItDone or an operator then decides.
	Declines []int

	// WasItDone asks the provider about a call with an unknown outcome that a repeat cannot resolve. It is
	// optional: without it, such a call needs an operator. Look the call up with [Get] or an SDK. Return the
	// result with [calls.Yes], and [calls.No] only if the call was not done and never will be.
	//
	// If the outcome is unknown and If has become false, Semel also calls WasItDone before a
	// repeat, once call.Deadline has passed. If the answer is No, the call is skipped. After
	// [calls.Unclear] or an error, the call is repeated with the same idempotency key.
	WasItDone func(ctx context.Context, call calls.Call, value T) (R, calls.Answer, error)

	// Then records the result in the message's transaction. It is optional. If it fails, the next
	// attempt gets the stored result. The rules for a [handler.Func] apply to it.
	//
	// If the result contains an amount, record that amount and not the one in the message. If an
	// operator edits a dead letter after its call was made, Then receives the edited value together
	// with the result for the original value.
	Then func(ctx context.Context, tx pgx.Tx, value T, result R, msg *handler.Message) error

	// Options, if set, changes a copy of [Config.Calls] for this call. It runs once, in At:
	//
	//	Options: func(o *calls.Options) { o.KeyTTL = 3 * time.Hour },
	Options func(o *calls.Options)

	// Step is the name of the call in the call ledger, and is part of its idempotency key. Defaults
	// to "call". Set it if this Call replaces a [calls.Step], to the name of that step. Never
	// change it afterwards: under a new name, a message that is retried makes its call again.
	Step string
}

// At returns the handler that makes the call at p. It does no I/O.
//
// It panics if c is incomplete, if its options are invalid or are incompatible with p, or if R
// cannot be stored as JSON, for example because it has an unexported field.
func (c Call[T, R]) At(p *Provider) Handler[T] {
	bound, err := c.bind(p)
	if err != nil {
		panic(fmt.Sprintf("provider: %T: %v", c, err))
	}
	return Handler[T]{typed.NewHandler(bound.prepare)}
}

func (c Call[T, R]) bind(p *Provider) (*boundCall[T, R], error) {
	if p == nil {
		return nil, errors.New("the provider is nil")
	}
	results, err := newStoredType[R]()
	if err != nil {
		return nil, err
	}
	options := p.cfg.Calls
	if c.Options != nil {
		c.Options(&options)
	}
	request.ExtrasOf(&options).AsksIfNotNeeded = true
	c.Declines = slices.Clone(c.Declines)

	b := &boundCall[T, R]{Call: c, provider: p, step: cmp.Or(c.Step, defaultStep), options: options, results: results}
	ofLedger := p.ledger.Check(b.step, (&attempt[T, R]{boundCall: b}).ledgerOptions())
	return b, errors.Join(ofLedger, checkOptions(options), b.checkSender(), b.checkTimeout(), b.checkDeclines())
}

// boundCall is a call at one provider. It is safe for concurrent use.
type boundCall[T, R any] struct {
	Call[T, R]

	provider *Provider
	step     string
	options  calls.Options
	results  *storedType[R]
}

func (b *boundCall[T, R]) checkSender() error {
	hasRequest := b.Request != nil || b.RequestWithKey != nil
	switch {
	case hasRequest == (b.Send != nil), b.Request != nil && b.RequestWithKey != nil:
		return errors.New("set exactly one of Request, RequestWithKey and Send")
	case !hasRequest:
		return nil
	case b.provider.cfg.URL == "":
		return errors.New("a request needs Config.URL")
	case b.Request != nil && b.options.KeyInBody && b.options.Key == nil:
		return errors.New("KeyInBody is set, but Request cannot know the key: use RequestWithKey, or derive your own reference in Options.Key")
	}
	return b.provider.cfg.checkRequestOptions(b.options)
}

// checkTimeout refuses a timeout that the HTTP client would cut short, which would leave the outcome unknown.
func (b *boundCall[T, R]) checkTimeout() error {
	cfg := &b.provider.cfg
	ofClient := cmp.Or(cfg.Calls.Timeout, defaultTimeout)
	if cfg.URL != "" && cfg.Transport.RequestTimeout == 0 && cmp.Or(b.options.Timeout, defaultTimeout) > ofClient {
		return fmt.Errorf("its Timeout exceeds the %s after which the provider's client ends a request: raise Config.Transport.RequestTimeout", ofClient)
	}
	return nil
}

func (b *boundCall[T, R]) checkDeclines() error {
	switch {
	case len(b.Declines) == 0:
		return nil
	case b.Send != nil:
		return errors.New("the list Declines does not apply to Send: let Send return a decline as its result")
	case declinerOf(new(R)) == nil:
		return errors.New("the list Declines needs a result type with the method Declined() bool, so that Then can tell a decline from a success")
	}
	for _, status := range b.Declines {
		refusesCredentials := status == http.StatusUnauthorized || status == http.StatusForbidden
		isFinal := handler.IsPermanent(httpbreaker.Check(&http.Response{StatusCode: status}))
		if status/100 != 4 || refusesCredentials || !isFinal {
			return fmt.Errorf("status %d cannot be a decline: list only a final refusal of one request, such as 400, 402 or 422", status)
		}
	}
	return nil
}
