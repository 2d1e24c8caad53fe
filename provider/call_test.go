package provider_test

import (
	"context"
	"errors"
	"reflect"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/provider"
)

// A mistake in a call stops the program at its start, with the remedy.
func TestCall_AtRefuses(t *testing.T) {
	t.Parallel()

	type call = provider.Call[bill, payment]
	type hiddenCents struct {
		ID    string
		cents int64 //nolint:unused // the check must find it
	}
	withKey := func(_ string, b bill) provider.Request { return postBill(b) }
	send := sending(payment{}).Send
	options := func(f func(*calls.Options)) call { return call{Request: postBill, Options: f} }
	declining := func(status int) call { return call{Request: postBill, Declines: []int{status}} }
	tests := []struct {
		name string
		cfg  provider.Config
		at   func(*provider.Provider) provider.Handler[bill]
		want string
	}{
		{name: "NoRequest", cfg: withKeys(), at: call{}.At, want: "exactly one of"},
		{name: "RequestAndSend", cfg: withKeys(), at: call{Request: postBill, Send: send}.At, want: "exactly one of"},
		{name: "TwoRequests", cfg: withKeys(), at: call{Request: postBill, RequestWithKey: withKey}.At, want: "exactly one of"},
		{name: "NoURL", cfg: provider.Config{Name: "mail", Calls: withoutKeys().Calls}, at: charge[payment]().At, want: "needs Config.URL"},
		{name: "NoKeyTTL", at: charge[payment]().At, want: "KeyTTL is not set"},
		{name: "NoKeyHeader", cfg: provider.Config{Calls: calls.PayPal()}, at: charge[payment]().At, want: `set Config.KeyHeader, such as "PayPal-Request-Id"`},
		{name: "KeysOfOneCall", cfg: withoutKeys(), at: options(func(o *calls.Options) { o.KeyTTL = time.Hour }).At, want: "set Config.KeyHeader"},
		{name: "PresetOfOneCall", cfg: withKeys(), at: options(func(o *calls.Options) { *o = calls.PayPal() }).At, want: `reads only "PayPal-Request-Id"`},
		{name: "KeyInBody", cfg: withKeys(), at: options(func(o *calls.Options) { o.KeyInBody = true }).At, want: "use RequestWithKey"},
		{name: "AskFirst", cfg: withKeys(), at: options(func(o *calls.Options) { o.AskFirst = true }).At, want: "AskFirst requires WasItDone"},
		{name: "UntypedWasItDone", cfg: withKeys(), at: options(func(o *calls.Options) { o.WasItDone = askUntyped }).At, want: "set Call.WasItDone"},
		{name: "Timeout", cfg: withKeys(), at: options(func(o *calls.Options) { o.Timeout = time.Minute }).At, want: "raise Config.Transport.RequestTimeout"},
		{name: "BlankStep", cfg: withKeys(), at: call{Request: postBill, Step: " "}.At, want: "step name is empty"},
		{name: "UnexportedField", cfg: withKeys(), at: charge[hiddenCents]().At, want: "field cents is unexported"},
		{name: "DeclinesWithoutMethod", cfg: withKeys(), at: provider.Call[bill, bill]{Request: postBill, Declines: []int{402}}.At, want: "Declined() bool"},
		{name: "DeclinesWithSend", cfg: withKeys(), at: call{Send: send, Declines: []int{402}}.At, want: "let Send return a decline"},
		{name: "DeclinedRedirect", cfg: withKeys(), at: declining(302).At, want: "302 cannot be a decline"},
		{name: "DeclinedLogin", cfg: withKeys(), at: declining(403).At, want: "403 cannot be a decline"},
		{name: "DeclinedConflict", cfg: withKeys(), at: declining(409).At, want: "409 cannot be a decline"},
		{name: "ReadWithoutRequest", at: provider.Read[bill, payment]{Then: record[payment]}.At, want: "exactly one of"},
		{name: "ReadWithoutThen", at: provider.Read[bill, payment]{Request: getInvoice}.At, want: "set Then"},
		{name: "ReadWithoutURL", cfg: provider.Config{Name: "mail"}, at: read[payment]().At, want: "needs Config.URL"},
		{name: "ReadUnexportedField", at: read[hiddenCents]().At, want: "field cents is unexported"},
	}
	b := setup(t)
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			p := b.provider(t, tt.cfg)

			require.Contains(t, panicOf(t, func() { tt.at(p) }), tt.want)
		})
	}
	require.Contains(t, panicOf(t, func() { charge[payment]().At(nil) }), "provider is nil")
	require.Contains(t, panicOf(t, func() { provider.Handler[bill]{}.Func() }), "get it from the method At")
}

func askUntyped(context.Context, calls.Call) ([]byte, calls.Answer, error) { return nil, calls.No, nil }

// One endpoint of a provider with keys has none. Its call sends no key and is not repeated, while the
// provider's other calls keep their options.
func TestCall_OwnOptions(t *testing.T) {
	t.Parallel()
	b := setup(t, lost, lost, paid)
	cfg := withKeys()
	cfg.Transport.RequestTimeout = 20 * time.Second
	p := b.provider(t, cfg)
	call := charge[payment]()
	call.Options = func(o *calls.Options) { o.KeyTTL, o.Timeout = calls.NoKeys, 20*time.Second }

	b.process(t, call.At(p).Func())
	require.Equal(t, callUnknown, b.ending(t))
	require.Empty(t, b.keys())

	inboxkit.RequireOutcome(t, b.Inbox(t, charge[payment]().At(p).Func(), inbox.Config{}), message("m2"), handler.Processed)
	require.Len(t, b.keys(), 1)
}

// A provider without keys can be searched. Get finds nothing before the first request, and finds the payment after its response was lost.
func TestCall_AskFirst(t *testing.T) {
	t.Parallel()
	b := setup(t, reply{status: 404}, lost, paid)
	p := b.provider(t, provider.Config{Calls: calls.Options{AskFirst: true}})
	call := charge[payment]()
	call.WasItDone = func(ctx context.Context, _ calls.Call, b bill) (payment, calls.Answer, error) {
		found, err := provider.Get[payment](ctx, p, getInvoice(b))
		if errors.Is(err, provider.ErrNotFound) {
			return found, calls.No, nil
		}
		return found, calls.Yes, err
	}

	b.process(t, call.At(p).Func())

	require.Equal(t, paidEffect, b.ending(t))
	require.Len(t, b.requests(), 3)
	require.Equal(t, "GET", b.requests()[2].method)
}

// countedBill counts how often it is decoded and validated. Only one test may use it.
type countedBill struct{ Cents int64 }

var decodings, validations atomic.Int64

func (c *countedBill) UnmarshalJSON(text []byte) error {
	decodings.Add(1)
	c.Cents = int64(len(text))
	return nil
}

func (c *countedBill) Validate() error {
	validations.Add(1)
	if c.Cents < 3 {
		return errors.New("cents must be positive")
	}
	return nil
}

// Each attempt decodes and validates its payload once, before the call. An invalid payload makes no call.
func TestHandler_DecodesAndValidatesOnce(t *testing.T) {
	t.Parallel()
	b := setup(t)
	decodings.Store(0)
	validations.Store(0)
	var seen [][2]int64
	note := func() { seen = append(seen, [2]int64{decodings.Load(), validations.Load()}) }
	h := provider.Call[countedBill, struct{}]{
		Send: func(context.Context, string, countedBill) (struct{}, error) {
			note()
			return struct{}{}, nil
		},
		Then: func(_ context.Context, _ pgx.Tx, _ countedBill, _ struct{}, msg *handler.Message) error {
			note()
			if len(seen) == 2 || string(msg.Payload) != billJSON {
				return errLater
			}
			return nil
		},
	}.At(b.provider(t, withKeys())).Func()

	require.Equal(t, handler.Processed, b.process(t, h))
	inboxkit.RequireOutcome(t, b.Inbox(t, h, inbox.Config{}), &handler.Message{ID: "m2", Payload: []byte("{}")}, handler.Dead)

	require.Equal(t, [][2]int64{{1, 1}, {1, 1}, {2, 2}}, seen)
	require.Contains(t, b.lastError(t), handler.ErrInvalid.Error())
}

// A program can get no function of the payload from a handler, so it cannot change the value between the call and Then.
func TestHandler_IsOpaque(t *testing.T) {
	t.Parallel()
	typ := reflect.TypeFor[provider.Handler[bill]]()

	require.Equal(t, 1, reflect.PointerTo(typ).NumMethod())
	require.Equal(t, "Func", typ.Method(0).Name)
	for _, field := range reflect.VisibleFields(typ) {
		require.False(t, field.IsExported(), field.Name)
	}
}

// A handler passes one message to two calls, which both have the default step. The second one is refused, and
// never gets the result of the first.
func TestHandler_TwoCallsForOneMessage(t *testing.T) {
	t.Parallel()
	b := setup(t, paid)
	p := b.provider(t, withKeys())
	var secondRuns atomic.Int64
	first := charge[payment]().At(p).Func()
	second := provider.Call[bill, payment]{Request: postBill, Then: func(context.Context, pgx.Tx, bill, payment, *handler.Message) error {
		secondRuns.Add(1)
		return nil
	}}.At(p).Func()

	outcome := b.process(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if err := first(ctx, tx, msg); err != nil {
			return err
		}
		return second(ctx, tx, msg)
	})

	require.Equal(t, handler.Dead, outcome)
	require.Zero(t, secondRuns.Load())
	require.Len(t, b.requests(), 1)
}

// A call without Then is made, and its message is handled.
func TestCall_WithoutThen(t *testing.T) {
	t.Parallel()
	b := setup(t, paid)

	outcome := b.process(t, provider.Call[bill, payment]{Request: postBill}.At(b.provider(t, withKeys())).Func())

	require.Equal(t, handler.Processed, outcome)
	require.Len(t, b.requests(), 1)
}

// untilSent returns a condition that becomes false with the mock's first request, as if the customer had then paid.
func (b *testBundle) untilSent(context.Context, bill) (bool, error) {
	return len(b.requests()) == 0, nil
}

// A call that is not needed before its first request is left out, and so is Then.
func TestCall_IsNotNeeded(t *testing.T) {
	t.Parallel()
	b := setup(t, paid)
	call := charge[payment]()
	call.If = func(context.Context, bill) (bool, error) { return false, nil }

	require.Equal(t, handler.Processed, b.process(t, call.At(b.provider(t, withKeys())).Func()))

	require.Equal(t, "nothing", b.ending(t))
	require.Empty(t, b.requests())
}

// The customer pays in another way after the call has got a 503. Only a No of WasItDone leaves the repeat out.
func TestCall_IsNoLongerNeeded(t *testing.T) {
	t.Parallel()

	failsFirst := func(err error) func(context.Context, calls.Call, bill) (payment, calls.Answer, error) {
		var questions atomic.Int64
		return func(context.Context, calls.Call, bill) (payment, calls.Answer, error) {
			if questions.Add(1) == 1 {
				return payment{}, calls.No, err
			}
			return payment{}, calls.No, nil
		}
	}
	tests := []struct {
		name      string
		wasItDone func(context.Context, calls.Call, bill) (payment, calls.Answer, error)
		condition func() (bool, error) // after the first request
		keyTTL    time.Duration
		want      string
		requests  int
	}{
		{name: "WithoutWasItDone", want: paidEffect, requests: 2},
		{name: "No", wasItDone: answering(calls.No), want: "nothing", requests: 1},
		{name: "Yes", wasItDone: answering(calls.Yes), want: foundEffect, requests: 1},
		{name: "Unclear", wasItDone: answering(calls.Unclear), want: paidEffect, requests: 2},
		{name: "QuestionFails", wasItDone: failsFirst(errLater), want: paidEffect, requests: 2},
		{name: "QuestionIsHeldBack", wasItDone: failsFirst(&breaker.OpenError{Breaker: breaker.New("search", breaker.Config{})}), want: "nothing", requests: 1},
		{name: "StillNeeded", wasItDone: answering(calls.Yes), condition: func() (bool, error) { return true, nil }, want: paidEffect, requests: 2},
		{name: "ConditionFails", wasItDone: answering(calls.No), condition: func() (bool, error) { return false, errLater }, want: paidEffect, requests: 2},
		{name: "KeyExpiresSoon", wasItDone: answering(calls.No), keyTTL: 25 * time.Second, want: paidEffect, requests: 2},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			b := setup(t, unavailable, paid)
			cfg := withKeys()
			if tt.keyTTL > 0 {
				cfg.Calls.KeyTTL = tt.keyTTL
			}
			call := charge[payment]()
			call.WasItDone = tt.wasItDone
			call.If = func(ctx context.Context, value bill) (bool, error) {
				if tt.condition != nil && len(b.requests()) > 0 {
					return tt.condition()
				}
				return b.untilSent(ctx, value)
			}

			require.Equal(t, handler.Processed, b.process(t, call.At(b.provider(t, cfg)).Func()))

			require.Equal(t, tt.want, b.ending(t))
			require.Len(t, b.requests(), tt.requests)
			require.Len(t, b.keys(), 1)
		})
	}
}

// The request may still be running at the provider, whose No would then be premature. So the question waits for the
// call's deadline, and no repeat is sent meanwhile.
func TestCall_AsksOnlyAfterTheDeadline(t *testing.T) {
	t.Parallel()
	b := setup(t, unavailable, paid)
	b.keepsDeadline.Store(true)
	var checks atomic.Int64
	call := charge[payment]()
	call.If = func(ctx context.Context, value bill) (bool, error) {
		if checks.Add(1) == 3 {
			b.keepsDeadline.Store(false)
		}
		return b.untilSent(ctx, value)
	}
	call.WasItDone = func(_ context.Context, c calls.Call, _ bill) (payment, calls.Answer, error) {
		if time.Now().Before(c.Deadline) {
			return payment{}, calls.Unclear, nil
		}
		return payment{}, calls.No, nil
	}

	require.Equal(t, handler.Processed, b.process(t, call.At(b.provider(t, withKeys())).Func()))

	require.Equal(t, "nothing", b.ending(t))
	require.Len(t, b.requests(), 1)
}

// Only a typed call asks before its repeat. calls.StepIf finishes the call, as its documentation says.
func TestStepIf_DoesNotAsk(t *testing.T) {
	t.Parallel()
	b := setup(t)
	ledger, err := calls.New(b.Pool, b.ledgerConfig())
	require.NoError(t, err)
	var sends atomic.Int64
	needed := func(context.Context, validBill) (bool, error) { return sends.Load() == 0, nil }
	send := func(context.Context, string, validBill) ([]byte, error) {
		if sends.Add(1) == 1 {
			return nil, errLater
		}
		return nil, nil
	}
	step := calls.StepIf(ledger, "charge", needed, send, calls.Options{KeyTTL: time.Hour, WasItDone: askUntyped})

	b.process(t, handler.Prepared(step, func(context.Context, pgx.Tx, validBill, calls.Optional, *handler.Message) error { return nil }))

	require.EqualValues(t, 2, sends.Load())
}
