package inbox_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// bill is the payload of a message that makes a call.
type bill struct{ Cents int }

func (b bill) Validate() error {
	if b.Cents <= 0 {
		return errors.New("cents must be positive")
	}
	return nil
}

func billed(id string, cents int) *handler.Message {
	return &handler.Message{ID: id, Type: "order.paid", Payload: fmt.Appendf(nil, `{"Cents":%d}`, cents)}
}

// invoicer is a provider without idempotency keys, and without a ledger that could hide a second request.
type invoicer struct {
	// during, if set, runs in each request and returns its error.
	during func(ctx context.Context) error

	mu  sync.Mutex // guards ids
	ids []string
}

func (v *invoicer) send(ctx context.Context, _ bill, msg *handler.Message) (string, error) {
	v.mu.Lock()
	v.ids = append(v.ids, msg.ID)
	v.mu.Unlock()
	if v.during != nil {
		return "invoice of " + msg.ID, v.during(ctx)
	}
	return "invoice of " + msg.ID, nil
}

// requests returns the ids of the messages that have made a request, sorted.
func (v *invoicer) requests() []string {
	v.mu.Lock()
	defer v.mu.Unlock()
	return slices.Sorted(slices.Values(v.ids))
}

func (v *invoicer) route() handler.Func {
	return handler.Prepared(v.send, func(ctx context.Context, tx pgx.Tx, _ bill, invoice string, msg *handler.Message) error {
		if invoice != "invoice of "+msg.ID {
			return fmt.Errorf("message %s got the %s", msg.ID, invoice)
		}
		return effect(ctx, tx, msg)
	})
}

// around returns a middleware whose function gets the rest of the chain.
func around(f func(ctx context.Context, tx pgx.Tx, msg *handler.Message, next handler.Func) error) handler.Middleware {
	return func(next handler.Func) handler.Func {
		return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error { return f(ctx, tx, msg, next) }
	}
}

// Five skipped and five invalid messages created ten invoices, because Config.Prepare runs
// before all middleware. On each path, only the messages that take effect may make a request.
func TestPrepared_OnlyHandledMessagesMakeRequests(t *testing.T) {
	t.Parallel()

	type feed func(*testing.T, *inbox.Inbox, []*handler.Message)
	oneByOne := func(accept entrance) feed {
		return func(t *testing.T, in *inbox.Inbox, msgs []*handler.Message) {
			for _, msg := range msgs {
				_, err := accept(in, t.Context(), msg)
				require.NoError(t, err)
			}
		}
	}
	together := func(t *testing.T, in *inbox.Inbox, msgs []*handler.Message) { processAll(t, in, msgs...) }
	fromSource := func(t *testing.T, in *inbox.Inbox, msgs []*handler.Message) {
		source := newScripted()
		run := start(t, in, source)
		for _, msg := range msgs {
			require.NoError(t, run.Sink.Deliver(t.Context(), source.Delivery(msg, nil)))
		}
		source.Out.Wait()
		run.Stop()
		require.NoError(t, run.Wait(t))
	}
	tests := []struct {
		name string
		cfg  inbox.Config
		feed feed
	}{
		{name: "Process", feed: oneByOne((*inbox.Inbox).Process)},
		{name: "ProcessBatch", cfg: inbox.Config{MaxBatch: 10, Workers: 1}, feed: together},
		{name: "Run", feed: fromSource},
		{name: "RunInBatches", cfg: inbox.Config{MaxBatch: 10, Workers: 1}, feed: fromSource},
		{name: "Stored", feed: oneByOne((*inbox.Inbox).Store)},
		{name: "StoredInBatches", cfg: inbox.Config{MaxBatch: 10, Workers: 1}, feed: oneByOne((*inbox.Inbox).Store)},
		{name: "Strict", cfg: inbox.Config{Ordering: inbox.Strict}, feed: oneByOne((*inbox.Inbox).Process)},
		{name: "ViaInbox", cfg: inbox.Config{Ordering: inbox.ViaInbox}, feed: together},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b, provider := setup(t), &invoicer{}
			filter := around(func(ctx context.Context, tx pgx.Tx, msg *handler.Message, next handler.Func) error {
				switch msg.ID {
				case "filtered":
					return handler.Skip(ctx, tx, msg)
				case "refused":
					return handler.Permanent(errors.New("refused"))
				}
				return next(ctx, tx, msg)
			})
			routes := handler.Mux(map[string]handler.Func{"order.paid": provider.route(), "order.seen": effect}, handler.Skip)
			in := b.Inbox(t, b.guarded(handler.Chain(routes, filter), dedup.GuardConfig{Kind: dedup.OneKind, Optional: true}), tt.cfg)
			ofType := func(kind string) *handler.Message {
				msg := billed(kind, 1)
				msg.Type = kind
				return msg
			}
			inKey := func(id string, cents int, version int64) *handler.Message {
				msg := billed(id, cents)
				msg.Key, msg.Version = []byte(b.Schema), version
				return msg
			}

			tt.feed(t, in, []*handler.Message{
				ofType("order.seen"), ofType("unrouted"), billed("keyless", 1), billed("filtered", 1), billed("refused", 1), billed("invalid", 0),
				{ID: "undecodable", Type: "order.paid", Payload: []byte("{")},
				inKey("newer", 1, 2), inKey("superseded", 1, 1),
				inKey("newer", 1, 2), inKey("newer", 5, 2), // a duplicate and a mismatch
			})
			works(t, in)
			testkit.Await(t, "an empty inbox", func() bool { return b.InboxRows(t) == 0 })

			require.Equal(t, []string{"keyless", "newer"}, provider.requests())
			require.Equal(t, []int{1, 1, 1}, []int{b.Effects(t, "keyless"), b.Effects(t, "newer"), b.Effects(t, "order.seen")})
			require.Equal(t, handler.Superseded, b.outcomeOf(t, "superseded"))
			require.Equal(t, handler.Skipped, b.outcomeOf(t, "filtered"))
			require.Len(t, b.Letters(t), 4)

			for _, letter := range b.Letters(t) {
				if letter.Reason != dlq.Mismatch { // its replay is a new message
					inboxkit.RequireReplayed(t, in, letter.ID, handler.Dead)
				}
			}
			require.Equal(t, []string{"keyless", "newer"}, provider.requests(), "the replays are refused again")
		})
	}
}

func TestPrepared_MessageBehindItsKeyWaitsWithItsRequest(t *testing.T) {
	t.Parallel()

	b, provider := setup(t), &invoicer{}
	in := b.Inbox(t, provider.route(), inbox.Config{Ordering: inbox.Strict})
	invalid, behind := billed("invalid", 0), billed("behind", 1)
	invalid.Key, behind.Key = []byte(b.Schema), []byte(b.Schema)

	requireOutcome(t, in, invalid, handler.Dead)
	requireOutcome(t, in, behind, handler.Stored)
	require.Empty(t, provider.requests())

	require.NoError(t, inboxstore.New(b.Schema).Discard(t.Context(), b.Pool, b.Letters(t)[0].ID, "ann"))
	works(t, in)
	testkit.Await(t, "the effect", func() bool { return b.Effects(t, "behind") == 1 })
	require.Equal(t, []string{"behind"}, provider.requests())
}

// Each shadow copy has an id of its own, and so it would have a call of its own.
func TestPrepared_ShadowMakesNoRequest(t *testing.T) {
	t.Parallel()

	b, provider := setup(t), &invoicer{}
	in := b.Inbox(t, provider.route(), inbox.Config{Shadow: true, Retry: retries})

	requireOutcome(t, in, billed("m", 1), handler.Dead)
	requireOutcome(t, in, billed("m", 1), handler.Dead)

	require.Empty(t, provider.requests())
	require.Contains(t, b.Letters(t)[0].Errors[0], "cannot run with Shadow")
}

// Release schema7 made a call under the header's id, and stopped before its commit.
func TestPrepared_CallOfAnAliasIsNotRepeated(t *testing.T) {
	t.Parallel()

	b, provider := setup(t), &invoicer{}
	in := b.Inbox(t, provider.route(), inbox.Config{})
	ledger, err := calls.New(b.Pool, calls.Config{Schema: b.Schema})
	require.NoError(t, err)
	ofRelease := handler.WithCause(t.Context(), &handler.Cause{Consumer: in.Consumer()})
	_, err = ledger.Do(ofRelease, billed("header", 1), "invoice", func(context.Context, string) ([]byte, error) { return nil, nil }, calls.Options{KeyTTL: time.Hour})
	require.NoError(t, err)
	msg := billed("property", 1)
	msg.AliasID = "header"

	requireOutcome(t, in, msg, handler.Dead)

	require.Equal(t, dlq.AmbiguousID, b.Letters(t)[0].Reason)
	require.Empty(t, provider.requests())
}

// Another process commits the message while no transaction holds its claim.
func TestPrepared_CopyCommitsDuringTheRequest(t *testing.T) {
	t.Parallel()

	b := setup(t)
	other := b.Inbox(t, effect, inbox.Config{})
	provider := &invoicer{during: func(context.Context) error {
		_, err := other.Process(t.Context(), billed("m", 1))
		return err
	}}

	requireOutcome(t, b.Inbox(t, provider.route(), inbox.Config{}), billed("m", 1), handler.Duplicate)

	require.Equal(t, 1, b.Effects(t, "m"))
}

func TestPrepared_HoldsNoConnection(t *testing.T) {
	t.Parallel()

	b := setup(t)
	config := b.Pool.Config()
	config.MaxConns = 1
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	provider := &invoicer{during: pool.Ping}
	writes := around(func(ctx context.Context, tx pgx.Tx, msg *handler.Message, next handler.Func) error {
		return errors.Join(effect(ctx, tx, message("middleware")), next(ctx, tx, msg))
	})

	requireOutcome(t, b.InboxOn(t, pool, "shipping", writes(provider.route()), inbox.Config{}), billed("m", 1), handler.Processed)

	require.Equal(t, 1, b.Effects(t, "middleware"), "the first pass is rolled back")
}

// A prepare function fails in each way. The message must end as it does with Config.Prepare.
func TestPrepared_FailsLikeConfigPrepare(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	errDown := errors.New("down")
	returns := func(err error) func(context.Context) error { return func(context.Context) error { return err } }
	gate := breaker.New("provider", breaker.Config{})
	tests := []struct {
		name   string
		during func(context.Context) error
		want   handler.Outcome
	}{
		{name: "Error", during: returns(errDown), want: handler.Dead},
		{name: "Permanent", during: returns(handler.Permanent(errDown)), want: handler.Dead},
		{name: "Unknown", during: returns(handler.Permanent(handler.ErrCallUnknown)), want: handler.Dead},
		{name: "RetryAfter", during: returns(handler.RetryAfter(time.Hour, errDown)), want: handler.Stored},
		{name: "Panic", during: func(context.Context) error { panic("broken") }, want: handler.Dead},
		{name: "OpenBreaker", during: returns(&breaker.OpenError{Breaker: gate, RetryIn: time.Hour})},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			// ending returns all that an operator sees of the message's end.
			ending := func(h handler.Func, cfg inbox.Config) (facts []string) {
				b := setup(t)
				in := b.Inbox(t, h, cfg)
				outcome, err := in.Process(t.Context(), billed("m", 1))
				require.Equal(t, tt.want, outcome)
				require.Zero(t, b.Effects(t, "m"))
				for _, letter := range b.Letters(t) {
					facts = append(facts, fmt.Sprint(letter.Reason, letter.Attempts, letter.Errors[0]))
				}
				return append(facts, fmt.Sprint(err, in.Stats().FailedAttempts))
			}
			ofRoute, ofConfig := &invoicer{during: tt.during}, &invoicer{during: tt.during}
			prepare := func(ctx context.Context, msg *handler.Message) error {
				_, err := ofConfig.send(ctx, bill{}, msg)
				return err
			}

			require.Equal(t, ending(effect, inbox.Config{Prepare: prepare}), ending(ofRoute.route(), inbox.Config{}))
			require.Equal(t, ofConfig.requests(), ofRoute.requests())
		})
	}
}

// A prepare function returns nil after its time is over. A slow first pass ends in the same way.
func TestPrepared_TimeLimits(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const limit = 100 * time.Millisecond
	tests := []struct {
		name           string
		handlerTimeout time.Duration
		middleware     []handler.Middleware
		want           error
	}{
		{name: "OfConsumer", handlerTimeout: limit, want: inbox.ErrHandlerTimeout},
		{name: "OfRoute", handlerTimeout: time.Hour, middleware: []handler.Middleware{handler.Timeout(limit)}, want: handler.ErrRouteTimeout},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			provider := &invoicer{during: func(ctx context.Context) error {
				<-ctx.Done()
				return nil
			}}
			cfg := inbox.Config{HandlerTimeout: tt.handlerTimeout, Lease: 24 * time.Hour, QuickAttempts: 1}

			requireOutcome(t, b.Inbox(t, handler.Chain(provider.route(), tt.middleware...), cfg), billed("m", 1), handler.Dead)

			b.onlyLetter(t, tt.want.Error())
		})
	}
}

func TestPrepared_FirstPassIsNoFailure(t *testing.T) {
	t.Parallel()

	b, steps, log := setup(t), &stepLog{}, &testkit.Log{}
	circuit := breaker.New("route", breaker.Config{Failures: 1})
	protected := around(func(ctx context.Context, tx pgx.Tx, msg *handler.Message, next handler.Func) error {
		return circuit.Do(ctx, func(ctx context.Context) error { return next(ctx, tx, msg) })
	})
	h := handler.Chain(new(invoicer).route(), handler.Log(log.Logger(slog.LevelDebug)), handler.Timeout(time.Hour), handler.MaxPayload(100), protected)
	in := b.Inbox(t, h, inbox.Config{Tracer: steps, Logger: log.Logger(slog.LevelDebug)})

	requireOutcome(t, in, billed("m", 1), handler.Processed)

	var events []string
	for _, e := range b.Events.Events {
		events = append(events, e.Kind.String())
	}
	require.Equal(t, []string{"claimed", "handled", "committing", "committed", "settled"}, events)
	require.Equal(t, []string{
		"m /call/handle/prepare causes=1 outcome=0 <nil>",
		"m /call/handle causes=1 outcome=0 <nil>",
		"m /call causes=0 outcome=1 <nil>",
	}, steps.ended)
	require.Len(t, log.Lines("handler ran"), 1)
	require.NotContains(t, log.String(), handler.ErrNotPrepared.Error())
	require.Zero(t, circuit.Stats().Failures)
	require.Zero(t, in.Stats().FailedAttempts)
	require.EqualValues(t, 1, in.Stats().Processed)
}

func TestPrepared_FailureEndsTheStepOfTheHandler(t *testing.T) {
	t.Parallel()

	b, steps := setup(t), &stepLog{}
	provider := &invoicer{during: func(context.Context) error { return handler.Permanent(errors.New("refused")) }}

	requireOutcome(t, b.Inbox(t, provider.route(), inbox.Config{Tracer: steps}), billed("m", 1), handler.Dead)

	require.Equal(t, []string{
		"m /call/handle/prepare causes=1 outcome=0 refused",
		"m /call/handle causes=1 outcome=0 refused",
		"m /call causes=0 outcome=5 <nil>",
	}, steps.ended)
}

type tenantKey struct{}

// Middleware sets a value and changes the payload in place. Each pass must start from
// the message that Config.Prepare has left.
func TestPrepared_InputOfEachPass(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name    string
		prepare func(context.Context, *handler.Message) error
		want    string
	}{
		{name: "AsReceived", want: `{"Cents":2} <nil>`},
		{name: "AfterConfigPrepare", want: `{"Cents":6} kept`, prepare: func(ctx context.Context, msg *handler.Message) error {
			msg.Payload[len(msg.Payload)-2] += 4
			handler.CauseFrom(ctx).Keep("kept")
			return nil
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			var seen []string
			see := func(ctx context.Context, msg *handler.Message) {
				seen = append(seen, fmt.Sprintf("%s %v %v", msg.Payload, handler.CauseFrom(ctx).Kept(), ctx.Value(tenantKey{})))
			}
			route := handler.Prepared(func(ctx context.Context, _ bill, msg *handler.Message) (int, error) {
				see(ctx, msg)
				return 0, ctx.Err()
			}, func(ctx context.Context, _ pgx.Tx, _ bill, _ int, msg *handler.Message) error {
				see(ctx, msg)
				return nil
			})
			decrypt := around(func(ctx context.Context, tx pgx.Tx, msg *handler.Message, next handler.Func) error {
				msg.Payload[len(msg.Payload)-2]++
				return next(context.WithValue(ctx, tenantKey{}, "acme"), tx, msg)
			})

			requireOutcome(t, setup(t).Inbox(t, decrypt(route), inbox.Config{Prepare: tt.prepare}), billed("m", 1), handler.Processed)

			require.Equal(t, []string{tt.want + " acme", tt.want + " acme"}, seen)
		})
	}
}

// Careless middleware can neither commit a message without its call, nor make it loop.
func TestPrepared_CarelessMiddleware(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	type chain = func(context.Context, pgx.Tx, *handler.Message, *invoicer, handler.Func) error
	tests := []struct {
		name         string
		chain        chain
		wantRequests int
		wantLetter   string // empty: the message takes effect
	}{
		{name: "DropsErrors", wantRequests: 1, chain: func(ctx context.Context, tx pgx.Tx, msg *handler.Message, _ *invoicer, route handler.Func) error {
			_ = route(ctx, tx, msg)
			return nil
		}},
		{name: "ReplacesErrors", wantRequests: 1, chain: func(ctx context.Context, tx pgx.Tx, msg *handler.Message, _ *invoicer, route handler.Func) error {
			if route(ctx, tx, msg) != nil {
				return handler.Permanent(errors.New("replaced"))
			}
			return nil
		}},
		{name: "IgnoresFailedStatement", wantLetter: "a statement in it failed", chain: func(ctx context.Context, tx pgx.Tx, msg *handler.Message, _ *invoicer, route handler.Func) error {
			_, _ = tx.Exec(ctx, `SELECT 1/0`)
			return route(ctx, tx, msg)
		}},
		{name: "DropsContext", wantLetter: "needs an inbox", chain: func(_ context.Context, tx pgx.Tx, msg *handler.Message, _ *invoicer, route handler.Func) error {
			return route(context.Background(), tx, msg)
		}},
		{name: "RunsRouteTwice", wantLetter: "Prepared twice", chain: func(ctx context.Context, tx pgx.Tx, msg *handler.Message, _ *invoicer, route handler.Func) error {
			_, _ = route(ctx, tx, msg), route(ctx, tx, msg)
			return nil
		}},
		{name: "Retries", wantLetter: "do not retry in middleware", chain: func(ctx context.Context, tx pgx.Tx, msg *handler.Message, _ *invoicer, route handler.Func) error {
			if route(ctx, tx, msg) == nil {
				return nil
			}
			return route(ctx, tx, msg)
		}},
		{name: "RunsRouteAgainAfterSuccess", wantRequests: 1, wantLetter: "Prepared twice", chain: func(ctx context.Context, tx pgx.Tx, msg *handler.Message, _ *invoicer, route handler.Func) error {
			if err := route(ctx, tx, msg); err != nil {
				return err
			}
			return route(ctx, tx, msg)
		}},
		{name: "ChangesRoute", wantRequests: 1, wantLetter: "Prepared twice", chain: func(ctx context.Context, tx pgx.Tx, msg *handler.Message, v *invoicer, _ handler.Func) error {
			return v.route()(ctx, tx, msg)
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b, provider := setup(t), &invoicer{}
			route := provider.route()
			in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				return tt.chain(ctx, tx, msg, provider, route)
			}, inbox.Config{QuickAttempts: 1})

			if tt.wantLetter == "" {
				requireOutcome(t, in, billed("m", 1), handler.Processed)
				require.Equal(t, 1, b.Effects(t, "m"))
			} else {
				requireOutcome(t, in, billed("m", 1), handler.Dead)
				b.onlyLetter(t, tt.wantLetter)
			}
			require.Len(t, provider.requests(), tt.wantRequests)
		})
	}
}

// The first message of a prepared type rolls back its batch, and then has its two passes.
// A later one must not undo the work of its neighbours again.
func TestPrepared_LaterMessagesJoinNoBatch(t *testing.T) {
	t.Parallel()

	b, provider := setup(t), &invoicer{}
	var passes atomic.Int64
	counted := around(func(ctx context.Context, tx pgx.Tx, msg *handler.Message, next handler.Func) error {
		passes.Add(1)
		return next(ctx, tx, msg)
	})
	routes := handler.Mux(map[string]handler.Func{"order.paid": counted(provider.route())}, effect)
	in := b.Inbox(t, routes, inbox.Config{MaxBatch: 10, Workers: 1})
	process := func(round string) {
		msgs := []*handler.Message{billed(round, 1)}
		for i := range 2 {
			msgs = append(msgs, &handler.Message{ID: round + strconv.Itoa(i), Type: "order.seen"})
		}
		require.Equal(t, slices.Repeat([]handler.Outcome{handler.Processed}, 3), processAll(t, in, msgs...))
	}
	process("first")
	passes.Store(0)

	process("second")

	require.EqualValues(t, 2, passes.Load())
	require.Equal(t, []string{"first", "second"}, provider.requests())
	require.Zero(t, in.Stats().FailedAttempts)
}
