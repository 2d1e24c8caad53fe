package calls_test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/tables/callstore"
	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

// replicated is a ledger on a primary with a synchronous standby.
type replicated struct {
	*testBundle
	pair *pgserver.Pair
}

func startReplicated(t *testing.T) *pgserver.Pair {
	t.Helper()
	pair := pgserver.StartPair(t, pgserver.PairConfig{})
	conn, err := pgx.Connect(t.Context(), pair.URL())
	require.NoError(t, err)
	defer func() { require.NoError(t, conn.Close(t.Context())) }()
	_, err = schema.Up(t.Context(), conn, schema.Default, 0)
	require.NoError(t, err)
	require.NoError(t, dedup.NewStore(schema.Default).Register(t.Context(), conn, consumer))
	return pair
}

// setupReplicated gives a test its own message and provider. Its statements never time out.
func setupReplicated(t *testing.T, pair *pgserver.Pair) replicated {
	t.Helper()
	pool, err := pgxpool.New(t.Context(), pair.URL()+"&pool_max_conns=4&search_path="+schema.Default)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	b := &testBundle{
		DB:       &pgtest.DB{Schema: schema.Default, Pool: pool},
		provider: &provider{done: map[string][]byte{}},
		msg:      &handler.Message{ID: t.Name()},
	}
	b.ledger = b.newLedger(t, patient)
	return replicated{b, pair}
}

// patient makes the ledger wait for the standby until the test interrupts it.
func patient(cfg *calls.Config) { cfg.StatementTimeout, cfg.Grace = time.Hour, time.Nanosecond }

// keyless describes a provider for which a lost answer needs an operator.
var keyless = calls.Options{KeyTTL: calls.NoKeys, Timeout: time.Hour}

// interrupted calls Do while the standby is unavailable, and interrupts each wait for it.
func (r replicated) interrupted(t *testing.T, interrupt func(testing.TB) int, o calls.Options) (result []byte, err error) {
	t.Helper()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		result, err = r.do(t, o)
	}()
	for {
		select {
		case <-ended:
			return result, err
		case <-time.After(20 * time.Millisecond):
			interrupt(t)
		}
	}
}

// state returns the state of the test's call on the current primary, or "".
func (r replicated) state(t *testing.T) string {
	t.Helper()
	return pgserver.Query[string](t, r.pair.Primary,
		`SELECT coalesce(min(semel.call_state_name(state)), '') FROM semel.calls WHERE message_text = $1`, r.msg.ID)
}

// The standby is unavailable, and the wait for it is interrupted while the ledger records
// a call. The provider gets no request, because the failover then removes that record.
func TestDo_SendsNothingThatAFailoverForgets(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	pair := startReplicated(t)
	primary := pair.Primary
	repeatable := calls.Options{KeyTTL: 24 * time.Hour, Timeout: time.Hour}
	askFirst := keyless
	askFirst.AskFirst = true
	askFirst.WasItDone = func(context.Context, calls.Call) ([]byte, calls.Answer, error) { return nil, calls.No, nil }
	tests := []struct {
		name      string
		o         calls.Options
		interrupt func(testing.TB) int

		// earlier is the provider's answer to an attempt before the standby left.
		earlier error

		// decision is made by an operator after the standby left.
		decision callstore.Decision

		// before is the call's state before the failover, and after is its state then.
		before, after string
	}{
		{name: "Cancelled", o: keyless, interrupt: primary.CancelWaiting, before: "ready"},
		{name: "Terminated", o: keyless, interrupt: primary.TerminateWaiting, before: "ready"},
		{name: "AskFirst", o: askFirst, interrupt: primary.CancelWaiting, before: "ready"},
		{name: "Repeat", o: repeatable, interrupt: primary.CancelWaiting, earlier: errReset, before: "started", after: "started"},
		{name: "NewGeneration", o: keyless, interrupt: primary.CancelWaiting, earlier: handler.Permanent(errReset), before: "failed", after: "failed"},
		{name: "DecidedNotDone", o: keyless, interrupt: primary.CancelWaiting, earlier: handler.ErrCallUnknown, decision: callstore.NotDone, before: "failed", after: "unknown"},
		{name: "DecidedRetry", o: keyless, interrupt: primary.CancelWaiting, earlier: handler.ErrCallUnknown, decision: callstore.Retry, before: "ready", after: "unknown"},
		{name: "DecidedDone", o: keyless, interrupt: primary.CancelWaiting, earlier: handler.ErrCallUnknown, decision: callstore.WasDone, before: "done", after: "unknown"},
	}
	bundles := make([]replicated, len(tests))
	for i, tt := range tests {
		r := setupReplicated(t, pair)
		r.msg.ID, bundles[i] = tt.name, r
		if tt.earlier != nil {
			r.provider.fails = []error{tt.earlier}
			_, err := r.do(t, tt.o)
			require.ErrorIs(t, err, tt.earlier, tt.name)
		}
	}
	bundles[0].exec(t, `UPDATE calls SET deadline = now()`) // this commit also replicates the earlier ones
	pair.Standby.Stop()

	for i, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			r := bundles[i]
			if tt.decision != "" {
				r.resolveLocally(t, tt.decision)
			}
			requests := r.provider.requests()

			for range 2 { // the second attempt meets the visible row of the first
				_, err := r.interrupted(t, tt.interrupt, tt.o)
				require.Equal(t, requests, r.provider.requests(), "PROMISE BROKEN: the provider saw a call that no standby has")
				require.True(t, sqlstate.IsMarkedOutage(err), "got %v", err)
			}
			require.Equal(t, tt.before, r.state(t))
		})
	}

	pair.Failover(t)
	for i, tt := range tests {
		r := bundles[i]
		require.Equal(t, tt.after, r.state(t), tt.name)
		if tt.decision == "" {
			r.Pool.Reset()
			_, err := r.do(t, tt.o)
			require.NoError(t, err, tt.name)
			require.Equal(t, 1, r.provider.effects(), tt.name)
		}
	}
}

// resolveLocally leaves an operator's decision that is visible, but on no standby.
func (r replicated) resolveLocally(t *testing.T, d callstore.Decision) {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), r.pair.Primary.LocalURL())
	require.NoError(t, err)
	defer func() { require.NoError(t, conn.Close(t.Context())) }()
	changed, err := r.store().Resolve(t.Context(), conn, callstore.Resolution{Decision: d}, r.ref())
	require.NoError(t, err)
	require.Len(t, changed, 1)
}

// The standby leaves at some point of a call, and returns later. Until then the
// ledger reports an outage, and afterwards the call has one effect and needs no operator.
func TestDo_StandbyLeavesAndReturns(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	pair := startReplicated(t)
	leaveAt := func(r replicated, point calls.Point, nth int) <-chan struct{} {
		left := make(chan struct{})
		r.ledger = r.newLedger(t, patient, func(cfg *calls.Config) {
			cfg.Lease = 2 * time.Hour
			cfg.Trace = func(_ context.Context, p calls.Point, _ calls.Call) {
				if p != point {
					return
				}
				nth--
				if nth == 0 {
					pair.Standby.Stop()
					close(left)
				}
			}
		})
		return left
	}
	requireDoneOnce := func(t *testing.T, r replicated) {
		t.Helper()
		pair.StartStandby(t)
		result, err := r.do(t, keyless)
		require.NoError(t, err)
		require.Equal(t, "invoice 1", string(result))
		require.Equal(t, 1, r.provider.effects())
	}

	t.Run("BeforeANewGeneration", func(t *testing.T) {
		r := setupReplicated(t, pair)
		r.provider.fails = []error{handler.Permanent(errReset)}
		_, err := r.do(t, keyless)
		require.ErrorIs(t, err, errReset)
		leaveAt(r, calls.BeforeIntent, 2) // the lease is replicated by then

		_, err = r.interrupted(t, pair.Primary.CancelWaiting, keyless)

		require.True(t, sqlstate.IsMarkedOutage(err), "got %v", err)
		require.Len(t, r.provider.requests(), 1)
		require.Equal(t, "ready", r.state(t))
		requireDoneOnce(t, r)
	})

	t.Run("BeforeTheResult", func(t *testing.T) {
		r := setupReplicated(t, pair)
		leaveAt(r, calls.BeforeResult, 1)

		for range 2 { // the first attempt writes the result, and the second reads it
			result, err := r.interrupted(t, pair.Primary.CancelWaiting, keyless)
			require.True(t, sqlstate.IsMarkedOutage(err), "got %v", err)
			require.Nil(t, result)
		}
		requireDoneOnce(t, r)
	})

	t.Run("UntilTheCallerGivesUp", func(t *testing.T) {
		r := setupReplicated(t, pair)
		pair.Standby.Stop()
		ctx, cancel := context.WithCancel(r.context(t.Context()))
		ended := make(chan error, 1)
		go func() {
			_, err := r.ledger.Do(ctx, r.msg, step, r.provider.call, keyless)
			ended <- err
		}()
		pair.Primary.AwaitWaiting(t, 1)

		cancel()

		require.ErrorIs(t, <-ended, context.Canceled)
		require.Empty(t, r.provider.requests())
		require.Equal(t, "ready", r.state(t))
		requireDoneOnce(t, r)
	})

	// The wait used up most of the call's time. The request then timed out, and needed an operator.
	late := func(t *testing.T, r replicated, intent int) {
		t.Helper()
		hurried, requests := calls.Options{KeyTTL: calls.NoKeys, Timeout: 2 * time.Second}, r.provider.requests()
		left, ended := leaveAt(r, calls.BeforeIntent, intent), make(chan error, 1)
		go func() {
			_, err := r.do(t, hurried)
			ended <- err
		}()
		select {
		case <-left:
			pair.Primary.Await(t, `SELECT count(*) > 0 FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND query_start < now() - $1::interval`, hurried.Timeout/3)
		case err := <-ended: // on a slow machine, the wait before the intent can be too long already
			ended <- err
			pair.Standby.Stop()
		}

		pair.SetSynchronous(t, false)

		require.ErrorIs(t, <-ended, durable.ErrUnconfirmed)
		require.Equal(t, requests, r.provider.requests())
		r.ledger = r.newLedger(t, patient)
		requireDoneOnce(t, r)
		pair.SetSynchronous(t, true)
	}
	t.Run("LateForANewCall", func(t *testing.T) { late(t, setupReplicated(t, pair), 1) })
	t.Run("LateForANewGeneration", func(t *testing.T) {
		r := setupReplicated(t, pair)
		r.provider.fails = []error{handler.Permanent(errReset)}
		_, err := r.do(t, keyless)
		require.ErrorIs(t, err, errReset)
		late(t, r, 2)
	})

	// The inbox's probe succeeds here, which must not turn the wait into a failed attempt.
	t.Run("BeforeTheInboxProbes", func(t *testing.T) {
		r := setupReplicated(t, pair)
		failed, back := make(chan struct{}), make(chan struct{})
		leaveAt(r, calls.BeforeIntent, 1)
		prepare := func(ctx context.Context, msg *handler.Message) error {
			_, err := r.ledger.Do(ctx, msg, step, r.provider.call, keyless)
			if err != nil {
				close(failed)
				<-back
			}
			return err
		}
		in, err := inbox.New(r.Pool, consumer, func(context.Context, pgx.Tx, *handler.Message) error { return nil }, inbox.Config{
			Prepare: prepare, Retry: inbox.Retry{Attempts: 1}, HandlerTimeout: time.Hour, StatementTimeout: time.Hour,
			Activity: inbox.ActivityOff, Logger: slog.New(slog.DiscardHandler),
		})
		require.NoError(t, err)
		var outcome handler.Outcome
		ended := make(chan error, 1)
		go func() {
			var err error
			outcome, err = in.Process(t.Context(), r.msg)
			ended <- err
		}()
		pair.Primary.Await(t, `SELECT count(*) = 1 FROM semel.calls WHERE message_text = $1`, r.msg.ID)
		pair.Primary.AwaitWaiting(t, 1)
		pair.Primary.CancelWaiting(t)
		<-failed
		pair.StartStandby(t)

		close(back)

		require.NoError(t, <-ended)
		require.Equal(t, handler.Processed, outcome)
		require.Len(t, r.provider.requests(), 1)
	})
}
