package inbox_test

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/release"
	"github.com/semel-go/semel/internal/testkit/services"
)

// paymentsMux is the handler of a deployment that has the route of [inboxkit.Message].
func paymentsMux(paid handler.Func) handler.Func {
	return handler.Mux(map[string]handler.Func{"order.paid": paid}, nil)
}

// webMux is the handler of a deployment that lacks this route, and skips unknown types.
func webMux() handler.Func {
	return handler.Mux(map[string]handler.Func{"invoice.paid": inboxkit.Effect}, handler.Skip)
}

// oneQuickAttempt stores a message after its first failure.
func oneQuickAttempt() inbox.Config {
	return inbox.Config{QuickAttempts: 1, Retry: inbox.Retry{Attempts: 10}}
}

func failForAnHour(context.Context, pgx.Tx, *handler.Message) error {
	return handler.RetryAfter(time.Hour, errors.New("the ledger is closed"))
}

// workUntil makes the stored messages ready, and runs a process with h until the count of a query is 1.
func (b *testBundle) workUntil(t *testing.T, h handler.Func, cfg inbox.Config, query string) {
	t.Helper()
	b.Exec(t, `UPDATE inbox_messages SET ready_at = clock_timestamp() WHERE ready_at IS NOT NULL`)
	stop := inboxkit.Works(t, b.Inbox(t, h, cfg))
	testkit.Await(t, query, func() bool { return b.Count(t, query) == 1 })
	stop()
}

const (
	inboxIsEmpty = `SELECT (count(*) = 0)::int FROM inbox_messages`
	hasFailed    = `SELECT count(*) FROM inbox_messages WHERE attempts > 0 AND lease_owner IS NULL`
)

// requireLeftToOthers runs web, and requires that it postpones the only stored message with the remedy.
func (b *testBundle) requireLeftToOthers(t *testing.T, web handler.Func, cfg inbox.Config) {
	t.Helper()
	b.workUntil(t, web, cfg, `SELECT (NOT EXISTS (SELECT FROM inbox_messages WHERE coalesce(errors[1], '') NOT LIKE '%unknown message type%'))::int`)
	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM inbox_messages WHERE errors[1] LIKE '%let that route be handler.Skip%'`), "the message was skipped")
}

// One consumer ran in two deployments with different routes. The one with the fallback Skip took the
// other's stored retries, and skipped them.
func TestRouted_IsLeftToTheProcessWithItsRoute(t *testing.T) {
	t.Parallel()

	msg := func() *handler.Message {
		m := inboxkit.Message("m")
		m.Key = []byte("account")
		return m
	}
	store := func(t *testing.T, b *testBundle, cfg inbox.Config) {
		t.Helper()
		require.Equal(t, handler.Stored, inboxkit.WaysToAccept()["Store"](t, b.Bundle, b.Inbox(t, webMux(), cfg), msg()))
	}
	retry := func(h handler.Func) func(*testing.T, *testBundle, inbox.Config) {
		return func(t *testing.T, b *testBundle, cfg inbox.Config) {
			t.Helper()
			inboxkit.RequireOutcome(t, b.Inbox(t, h, cfg), msg(), handler.Stored)
		}
	}
	replay := func(t *testing.T, b *testBundle) {
		t.Helper()
		require.NoError(t, inboxstore.New(b.Schema).Replay(t.Context(), b.Pool, b.Letters(t)[0].ID, "ann"))
	}
	unavailable := func() handler.Func {
		provider := inboxkit.NewProvider(breaker.Config{OpenFor: time.Hour, OpenMax: time.Hour})
		provider.GoesDown()
		return paymentsMux(provider.Handle)
	}
	const inBacklog = `SELECT count(*) FROM inbox_messages WHERE waits_for IS NOT NULL AND lease_owner IS NULL`

	tests := []struct {
		name     string
		ordering inbox.Ordering
		leave    func(*testing.T, *testBundle, inbox.Config) // leaves the message in the inbox
		web      handler.Func
	}{
		{name: "Retry", ordering: inbox.BestEffort, leave: retry(paymentsMux(failForAnHour))},
		{name: "OrderedRetry", ordering: inbox.Strict, leave: retry(paymentsMux(failForAnHour))},
		{name: "FailedPrepareStep", leave: retry(paymentsMux(inboxkit.PreparedForAnyPayload(func(ctx context.Context, msg *handler.Message) error {
			return failForAnHour(ctx, nil, msg)
		}, inboxkit.Effect)))},
		{name: "InnerMux", leave: retry(paymentsMux(paymentsMux(failForAnHour))), web: paymentsMux(webMux())},
		{name: "MuxAsFallback", leave: retry(handler.Mux(nil, paymentsMux(failForAnHour))), web: handler.Mux(nil, webMux())},
		{name: "Webhook", leave: func(t *testing.T, b *testBundle, cfg inbox.Config) {
			t.Helper()
			store(t, b, cfg)
			b.workUntil(t, paymentsMux(failForAnHour), cfg, hasFailed)
		}},
		{name: "DeliveryJoinsABacklog", leave: func(t *testing.T, b *testBundle, cfg inbox.Config) {
			t.Helper()
			source := inboxkit.NewScripted()
			run := inboxkit.Start(t, b.Inbox(t, unavailable(), cfg), source)
			require.NoError(t, run.Sink.Deliver(t.Context(), source.Delivery(msg(), nil)))
			testkit.Await(t, "the backlog", func() bool { return b.Count(t, inBacklog) == 1 })
			run.Stop()
			require.NoError(t, run.Wait(t))
		}},
		{name: "WebhookJoinsABacklog", leave: func(t *testing.T, b *testBundle, cfg inbox.Config) {
			t.Helper()
			store(t, b, cfg)
			b.workUntil(t, unavailable(), cfg, inBacklog)
		}},
		{name: "Shutdown", leave: func(t *testing.T, b *testBundle, cfg inbox.Config) {
			t.Helper()
			store(t, b, cfg)
			cfg.DrainTimeout = time.Millisecond
			var blocking inboxkit.Blocking
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			in, ended := b.Inbox(t, paymentsMux(blocking.Handle), cfg), make(chan error, 1)
			go func() { ended <- in.Work(ctx) }()
			testkit.Await(t, "the handler", func() bool { return blocking.Running.Load() == 1 })
			cancel()
			<-ended
		}},
		{name: "Replay", leave: func(t *testing.T, b *testBundle, cfg inbox.Config) {
			t.Helper()
			inboxkit.RequireOutcome(t, b.Inbox(t, paymentsMux(inboxkit.FailPermanently), cfg), msg(), handler.Dead)
			replay(t, b)
		}},
		{name: "ReplayOfAParkedMessage", ordering: inbox.Strict, leave: func(t *testing.T, b *testBundle, cfg inbox.Config) {
			t.Helper()
			inboxkit.RequireOutcome(t, b.Inbox(t, paymentsMux(inboxkit.FailPermanently), cfg), msg(), handler.Dead)
			replay(t, b)
		}},
		{name: "RoutedOnlyInAnEarlierReplay", leave: func(t *testing.T, b *testBundle, cfg inbox.Config) {
			t.Helper()
			inboxkit.RequireOutcome(t, b.Inbox(t, handler.Mux(nil, nil), cfg), msg(), handler.Dead)
			inboxkit.RequireReplayed(t, b.Inbox(t, paymentsMux(inboxkit.FailPermanently), cfg), b.Letters(t)[0].ID, handler.Dead)
			replay(t, b)
		}},
		{name: "RemovedAndReopened", leave: func(t *testing.T, b *testBundle, cfg inbox.Config) {
			t.Helper()
			retry(paymentsMux(failForAnHour))(t, b, cfg)
			operator := inboxstore.New(b.Schema)
			records, err := operator.List(t.Context(), b.Pool, inboxstore.Filter{})
			require.NoError(t, err)
			letters, err := operator.Remove(t.Context(), b.Pool, records, "ann")
			require.NoError(t, err)
			require.NoError(t, operator.Reopen(t.Context(), b.Pool, letters[records[0].Seq], "ann"))
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b, cfg, web := setup(t), oneQuickAttempt(), tt.web
			cfg.Ordering = tt.ordering
			if web == nil {
				web = webMux()
			}
			tt.leave(t, b, cfg)

			b.requireLeftToOthers(t, web, cfg)

			b.workUntil(t, paymentsMux(inboxkit.Effect), cfg, inboxIsEmpty)
			require.Equal(t, 1, b.Effects(t, "m"))
		})
	}
}

// Both deployments run at once, and twenty payments fail for a while. The one without their route takes them
// now and then, but must not keep them from the other.
func TestRouted_BothDeploymentsRun(t *testing.T) {
	t.Parallel()
	services.Long(t)

	b := setup(t)
	var recovered atomic.Bool
	payments := b.Inbox(t, paymentsMux(func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if !recovered.Load() {
			return handler.RetryAfter(time.Second, errors.New("the ledger is closed"))
		}
		return inboxkit.Effect(ctx, tx, msg)
	}), oneQuickAttempt())
	inboxkit.ProcessAll(t, payments, inboxkit.DistinctKeys(20)...)
	inboxkit.Works(t, b.Inbox(t, webMux(), oneQuickAttempt()))
	testkit.Await(t, "the web deployment's attempts", func() bool {
		return b.Count(t, `SELECT count(*) FROM inbox_messages WHERE errors[1] NOT LIKE '%unknown message type%'`) == 0
	})

	recovered.Store(true)
	inboxkit.Works(t, payments)

	testkit.AwaitWithin(t, "an empty inbox", 5*time.Minute, func() bool { return b.InboxRows(t) == 0 })
	require.Equal(t, 20, b.Count(t, `SELECT count(*) FROM effects`))
}

// A program replays a dead letter in the deployment that lacks its route. The replay waits for another process.
func TestRouted_ReplayInTheWrongProcess(t *testing.T) {
	t.Parallel()

	b := setup(t)
	inboxkit.RequireOutcome(t, b.Inbox(t, paymentsMux(inboxkit.FailPermanently), inbox.Config{}), inboxkit.Message("m"), handler.Dead)

	inboxkit.RequireReplayed(t, b.Inbox(t, webMux(), inbox.Config{}), b.Letters(t)[0].ID, handler.Stored)
}

// A stored message waits in memory for its second attempt. Its row has the mark already, because the
// process may crash meanwhile.
func TestRouted_BetweenQuickAttempts(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, paymentsMux(failForAnHour), inbox.Config{QuickDelay: time.Hour, QuickMaxDelay: time.Hour, DrainTimeout: time.Millisecond})
	_, err := in.Store(t.Context(), inboxkit.Message("m"))
	require.NoError(t, err)

	inboxkit.Works(t, in)

	testkit.Await(t, "the mark", func() bool {
		return b.Count(t, `SELECT count(*) FROM inbox_messages WHERE routed AND lease_owner IS NOT NULL`) == 1
	})
}

// These programs resemble two deployments with different routes, but are correct. Each fails for a while, and
// must then finish its stored message.
func TestRouted_CorrectProgramsGoOn(t *testing.T) {
	t.Parallel()

	inTurn := func(first, second handler.Func) handler.Func {
		return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
			if err := first(ctx, tx, msg); err != nil {
				return err
			}
			return second(ctx, tx, msg)
		}
	}
	tests := []struct {
		name          string
		before, after handler.Func
		wantEffects   int
	}{
		{name: "MiddlewareFailsBeforeTheMux", before: inTurn(failForAnHour, webMux()), after: webMux()},
		{name: "MiddlewareFailsAfterTheMux", before: inTurn(webMux(), failForAnHour), after: webMux()},
		{name: "RouteLeadsToAnInnerFallback", before: inTurn(paymentsMux(webMux()), failForAnHour), after: paymentsMux(webMux())},
		{name: "RemovedTypeIsRoutedToSkip", before: paymentsMux(failForAnHour), after: handler.Mux(map[string]handler.Func{"order.paid": handler.Skip}, handler.Skip)},
		{name: "FallbackIsAHandler", before: paymentsMux(failForAnHour), after: handler.Mux(nil, inboxkit.Effect), wantEffects: 1},
		{name: "SecondMuxSkips", before: paymentsMux(failForAnHour), after: inTurn(paymentsMux(inboxkit.Effect), webMux()), wantEffects: 1},
		{name: "FirstMuxSkips", before: paymentsMux(failForAnHour), after: inTurn(webMux(), paymentsMux(inboxkit.Effect)), wantEffects: 1},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			inboxkit.RequireOutcome(t, b.Inbox(t, tt.before, oneQuickAttempt()), inboxkit.Message("m"), handler.Stored)

			b.workUntil(t, tt.after, oneQuickAttempt(), inboxIsEmpty)

			require.Equal(t, tt.wantEffects, b.Effects(t, "m"))
			require.Empty(t, b.Letters(t))
		})
	}
}

// A route has a prepare step, and then passes the message to an inner Mux that does not want it. The first pass
// ends between the two without a failure, so the message must still be skipped, also after a batch.
func TestRouted_StepBetweenTwoMuxes(t *testing.T) {
	t.Parallel()

	h := paymentsMux(inboxkit.PreparedForAnyPayload(func(context.Context, *handler.Message) error { return nil }, webMux()))
	t.Run("Alone", func(t *testing.T) {
		t.Parallel()

		inboxkit.RequireOutcome(t, setup(t).Inbox(t, h, oneQuickAttempt()), inboxkit.Message("m"), handler.Skipped)
	})
	t.Run("Batch", func(t *testing.T) {
		t.Parallel()

		cfg := oneQuickAttempt()
		cfg.MaxBatch, cfg.Workers = 10, 1

		outcomes := inboxkit.ProcessAll(t, setup(t).Inbox(t, h, cfg), inboxkit.DistinctKeys(5)...)

		require.Equal(t, slices.Repeat([]handler.Outcome{handler.Skipped}, 5), outcomes)
	})
}

// A program replaces its Mux while a message waits in memory for its second attempt. The new fallback must not
// skip that message.
func TestRouted_RouteDisappearsBetweenAttempts(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var hasRun atomic.Bool
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if hasRun.Swap(true) {
			return webMux()(ctx, tx, msg)
		}
		return paymentsMux(func(context.Context, pgx.Tx, *handler.Message) error { return errors.New("the ledger is closed") })(ctx, tx, msg)
	}, inbox.Config{QuickAttempts: 2, QuickDelay: time.Millisecond})

	inboxkit.RequireOutcome(t, in, inboxkit.Message("m"), handler.Dead)

	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM dead_letters WHERE reason = 'unknown_type' AND routed`))
}

// A process with batches takes a routed message among unwanted ones. It skips only the unwanted ones.
func TestRouted_InABatch(t *testing.T) {
	t.Parallel()

	b, cfg := setup(t), oneQuickAttempt()
	cfg.MaxBatch, cfg.Workers = 10, 1
	_, err := b.Inbox(t, webMux(), cfg).StoreAll(t.Context(), inboxkit.DistinctKeys(10))
	require.NoError(t, err)
	b.Exec(t, `UPDATE inbox_messages SET routed = true WHERE message_text = 'm5'`)

	b.requireLeftToOthers(t, webMux(), cfg)

	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM inbox_messages WHERE message_text = 'm5'`))
}

// A process of the last release postpones a routed message, and later handles it. It keeps the mark,
// so a new process with the fallback Skip leaves the message alone in between.
func TestUpgrade_RoutedMessage(t *testing.T) {
	t.Parallel()

	last := release.Last.Build(t, replicaSource)
	f, cfg := &fleet{testBundle: setup(t)}, oneQuickAttempt()
	msg := inboxkit.Message("m")
	msg.Type = "plain"
	inboxkit.RequireOutcome(t, f.Inbox(t, handler.Mux(map[string]handler.Func{"plain": failForAnHour}, nil), cfg), msg, handler.Stored)
	runLastUntil := func(status int, query string) {
		f.Exec(t, `UPDATE inbox_messages SET ready_at = clock_timestamp()`)
		old := f.start(t, last, answers(status))
		awaitSlowly(t, query, func() bool { return f.Count(t, query) == 1 })
		old.Kill()
	}

	runLastUntil(http.StatusTooEarly, `SELECT count(*) FROM inbox_messages WHERE attempts = 2 AND lease_owner IS NULL`)
	f.requireLeftToOthers(t, webMux(), cfg)
	runLastUntil(http.StatusOK, inboxIsEmpty)

	require.Equal(t, 1, f.Effects(t, "m"))
}
