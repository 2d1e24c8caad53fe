package inbox_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/memory"
)

// While a gate is closed, the source is paused and the consumer starts one
// trial message at a time. Closing and opening are each reported once.
func TestGate(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	p := inboxkit.NewProvider(breaker.Config{})
	log := &testkit.Log{}
	cfg := p.Gated()
	cfg.Logger = slog.New(slog.NewTextHandler(log, nil))
	var running, most atomic.Int64
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		now := running.Add(1)
		defer running.Add(-1)
		if p.Down.Load() {
			most.Store(max(most.Load(), now))
		}
		return p.Handle(ctx, tx, msg)
	}, cfg)
	src := &inboxkit.Pausing{Scripted: newScripted()}
	r := inboxkit.StartSource(t, in, src, src.Scripted)
	require.NoError(t, r.Sink.Deliver(t.Context(), src.Delivery(message("first"), nil)))
	require.Eventually(t, func() bool { return src.Answer("first") == "settled" }, deadline, tick)
	require.Empty(t, in.Stats().GatesClosed)

	p.GoesDown()
	require.Eventually(t, func() bool { return in.Stats().Paused }, deadline, tick)
	require.Equal(t, []string{"invoices"}, in.Stats().GatesClosed)
	for i := range 100 { // for both the source and the poller
		require.NoError(t, r.Sink.Deliver(t.Context(), src.Delivery(message(fmt.Sprint("evt_", i)), nil)))
		_, err := in.Store(t.Context(), message(fmt.Sprint("stored_", i)))
		require.NoError(t, err, "Store needs no dependency")
	}
	require.Eventually(t, func() bool { return p.Calls.Load() > 5 }, deadline, tick)
	require.True(t, in.Stats().Paused)
	require.True(t, src.Paused.Load())
	require.EqualValues(t, 1, most.Load(), "one trial at a time")
	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM effects`))
	b.RequireNothingSpent(t, in)

	p.Down.Store(false)
	src.Out.Wait()
	testkit.AwaitWithin(t, "an empty inbox and resumed intake", deadline, func() bool { return b.InboxRows(t) == 0 && !in.Stats().Paused })
	require.False(t, src.Paused.Load())
	r.Stop()
	require.NoError(t, r.Wait(t))
	require.Equal(t, 201, b.Count(t, `SELECT count(DISTINCT message_id) FROM effects`))
	require.Equal(t, 201, b.Count(t, `SELECT count(*) FROM effects`))
	b.RequireNothingSpent(t, in)
	require.EqualValues(t, 1, in.Stats().Outages)
	require.Empty(t, in.Stats().GatesClosed)

	require.Len(t, log.Lines("intake paused"), 1)
	require.True(t, log.Has("level=ERROR", "dependency=invoices", "dependency unavailable: intake paused", inboxkit.ErrUnavailable.Error()))
	require.Len(t, log.Lines("intake resumed"), 1)
	require.True(t, log.Has("level=INFO", "dependency=invoices", "after="))
	for _, kind := range []inbox.EventKind{inbox.Paused, inbox.Resumed} {
		events := b.Events.Kinds(kind)
		require.Len(t, events, 1)
		var depErr *inbox.DependencyError
		require.ErrorAs(t, events[0].Err, &depErr)
		require.Equal(t, "invoices", depErr.Name)
		require.ErrorIs(t, events[0].Err, breaker.ErrOpen)
	}
}

// A message whose calls always fail does not keep the gate closed.
func TestGate_Poison(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	p := inboxkit.NewProvider(breaker.Config{})
	p.Poison.Store("evt_0")
	p.GoesDown()
	cfg := p.Gated()
	cfg.Workers = 1
	in := b.Inbox(t, p.Handle, cfg)
	queue := memory.NewQueue("payments")
	publish(t, queue, 0, 30)
	stop := runs(t, in, memory.NewSource(queue))
	require.Eventually(t, func() bool { return p.Calls.Load() > 3 }, deadline, tick)
	p.Down.Store(false)
	testkit.AwaitWithin(t, "the effects of the healthy messages", deadline, func() bool { return b.Count(t, `SELECT count(*) FROM effects`) == 29 })
	p.Poison.Store("")
	require.NoError(t, queue.Wait(t.Context()))
	stop()
	require.Equal(t, 30, b.Count(t, `SELECT count(*) FROM effects`)+len(b.Letters(t)), "evt_0 may have exhausted its attempts while others succeeded")
}

// While a gate is closed, a process without a source leases messages only for
// trials.
func TestGate_Work(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	p := inboxkit.NewProvider(breaker.Config{})
	p.GoesDown()
	in := b.Inbox(t, p.Handle, p.Gated())
	for i := range 200 {
		_, err := in.Store(t.Context(), message(fmt.Sprint("evt_", i)))
		require.NoError(t, err)
	}
	stop := works(t, in)
	require.Eventually(t, func() bool { return p.Calls.Load() > 5 }, deadline, tick)
	require.LessOrEqual(t, b.Count(t, `SELECT count(*) FROM inbox_messages WHERE lease_owner IS NOT NULL`), inbox.ConfigOf(in).WorkAhead)
	b.RequireNothingSpent(t, in)
	stop()
	require.Zero(t, b.Count(t, `SELECT count(*) FROM inbox_messages WHERE lease_owner IS NOT NULL`), "a drain releases the leases")

	p.Down.Store(false)
	works(t, in)
	testkit.AwaitCount(t, "stored messages", 0, func() int { return b.InboxRows(t) })
	require.Equal(t, 200, b.Count(t, `SELECT count(*) FROM effects`))
	b.RequireNothingSpent(t, in)
}

// The database and a gate fail and recover in every order. No attempt is spent
// and no message is lost.
func TestGate_DatabaseAlsoUnavailable(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, first := range []string{"Database", "Dependency"} {
		for _, back := range []string{"Database", "Dependency"} {
			t.Run(first+"FailsFirst/"+back+"RecoversFirst", func(t *testing.T) {
				t.Parallel()

				b := setup(t)
				p := inboxkit.NewProvider(breaker.Config{})
				proxy, pool := b.through(t, "")
				in := b.InboxOn(t, pool, "shipping", p.Handle, p.Gated())
				queue := memory.NewQueue("payments")
				publish(t, queue, 0, 50)
				stop := runs(t, in, memory.NewSource(queue))
				require.NoError(t, queue.Wait(t.Context()))

				paused := func(n int) {
					t.Helper()
					require.Eventually(t, func() bool { return len(b.Events.Kinds(inbox.Paused)) >= n }, deadline, tick)
				}
				cutDatabase := func() { proxy.Refuse(true); proxy.Cut() }
				if first == "Database" {
					cutDatabase()
					publish(t, queue, 50, 50)
					paused(1)
					p.GoesDown()
					paused(2)
				} else {
					p.GoesDown()
					publish(t, queue, 50, 50)
					require.Eventually(t, func() bool { return p.Calls.Load() > 2 }, deadline, tick)
					cutDatabase()
					paused(2)
				}
				require.True(t, in.Stats().Paused)
				if back == "Database" {
					proxy.Refuse(false)
					require.Eventually(t, func() bool { return p.Calls.Load() > 5 }, deadline, tick, "trials resume")
					require.Equal(t, 50, b.Count(t, `SELECT count(*) FROM effects`))
					p.Down.Store(false)
				} else {
					p.Down.Store(false)
					testkit.Never(t, "the end of the pause", 200*time.Millisecond, func() bool { return !in.Stats().Paused })
					proxy.Refuse(false)
				}
				require.NoError(t, queue.Wait(t.Context()))
				stop()
				require.Equal(t, 100, b.Count(t, `SELECT count(DISTINCT message_id) FROM effects`))
				require.Equal(t, 100, b.Count(t, `SELECT count(*) FROM effects`))
				b.RequireNothingSpent(t, in)
				require.False(t, in.Stats().Paused)
			})
		}
	}
}

// While a gate is closed, Process returns ErrOutage. Once the breaker allows a
// trial, a call of Process makes it.
func TestGate_Process(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	p := inboxkit.NewProvider(breaker.Config{OpenFor: testkit.ShortTimeout, OpenMax: testkit.ShortTimeout})
	in := b.Inbox(t, p.Handle, p.Gated())
	_, err := in.Process(t.Context(), message("evt_1"))
	require.NoError(t, err)
	p.GoesDown()
	require.Equal(t, []string{"invoices"}, in.Stats().GatesClosed)
	claims := len(b.Events.Kinds(inbox.Claimed))
	_, err = in.Process(t.Context(), message("evt_2"))
	require.ErrorIs(t, err, inbox.ErrOutage)
	require.ErrorIs(t, err, breaker.ErrOpen)
	require.Len(t, b.Events.Kinds(inbox.Claimed), claims, "no attempt started")
	var depErr *inbox.DependencyError
	require.ErrorAs(t, err, &depErr)
	require.Equal(t, "invoices", depErr.Name)
	require.ErrorContains(t, err, `dependency "invoices" is unavailable`)
	require.Zero(t, p.Calls.Load())
	outcome, err := in.Store(t.Context(), message("evt_3"))
	require.NoError(t, err, "Store still works")
	require.Equal(t, handler.Stored, outcome)

	require.Eventually(t, func() bool { return p.Breaker.RetryIn() == 0 }, deadline, tick)
	_, err = in.Process(t.Context(), message("evt_2"))
	require.ErrorIs(t, err, inbox.ErrOutage)
	require.ErrorIs(t, err, inboxkit.ErrUnavailable)
	require.EqualValues(t, 1, p.Calls.Load())

	p.Down.Store(false)
	testkit.AwaitWithin(t, "a processed message", deadline, func() bool {
		outcome, err := in.Process(t.Context(), message("evt_2"))
		return err == nil && outcome == handler.Processed
	})
	require.Equal(t, 1, b.Effects(t, "evt_2"))
	b.RequireNothingSpent(t, in)
}

// A message that waits for a dependency blocks its key, whether it is delivered
// or stored.
func TestGate_KeepsOrder(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, gate := range []bool{true, false} {
		t.Run(fmt.Sprintf("Gate=%t", gate), func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			p := inboxkit.NewProvider(breaker.Config{})
			seen := b.sequence(t, func(*handler.Message) error { return nil })
			cfg := inbox.Config{Workers: 4, Ordering: inbox.Strict}
			if gate {
				cfg.Gates = p.Gated().Gates
			}
			in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				if err := p.Call(ctx, msg); err != nil {
					return err
				}
				return seen.handle(ctx, tx, msg)
			}, cfg)
			p.GoesDown()
			queue := memory.NewQueue("payments")
			var want []string
			for n := range 10 {
				for _, key := range []string{"a", "b", "c"} {
					id := fmt.Sprint(key, n)
					want = append(want, id)
					if n < 5 {
						_, err := in.Store(t.Context(), keyed(id, key))
						require.NoError(t, err)
					} else {
						require.NoError(t, errors.Join(queue.Publish(t.Context(), []*handler.Message{keyed(id, key)})...))
					}
				}
			}
			stop := runs(t, in, memory.NewSource(queue))
			require.Eventually(t, func() bool { return p.Calls.Load() > 10 }, deadline, tick)
			p.Down.Store(false)
			require.NoError(t, queue.Wait(t.Context()))
			testkit.AwaitWithin(t, "an empty inbox", deadline, func() bool { return b.InboxRows(t) == 0 })
			stop()
			got := seen.seen(t)
			require.Len(t, got, len(want))
			for _, key := range []string{"a", "b", "c"} {
				of := slices.DeleteFunc(slices.Clone(got), func(id string) bool { return id[:1] != key })
				require.IsIncreasing(t, of)
			}
			b.RequireNothingSpent(t, in)
		})
	}
}

// New rejects a nil or repeated breaker and names its index.
func TestGate_InvalidConfig(t *testing.T) {
	t.Parallel()

	b := setup(t)
	one := breaker.New("invoices", breaker.Config{})
	_, err := inbox.New(b.Pool, "shipping", effect, inbox.Config{Gates: []*breaker.Breaker{one, nil, one}})
	require.ErrorContains(t, err, "Gates[1] is nil")
	require.ErrorContains(t, err, `Gates[0] and Gates[2] are the same breaker, "invoices"`)
}

// recalling is a source that revokes its deliveries when it is paused.
type recalling struct {
	*inboxkit.Scripted
	mu      sync.Mutex
	revoked chan struct{} // for current deliveries; nil while paused
	pauses  int
}

func (r *recalling) PauseRecalls() bool { return true }

func (r *recalling) Pause() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.revoked != nil {
		close(r.revoked)
	}
	r.revoked = nil
	r.pauses++
}

func (r *recalling) Resume() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.revoked == nil {
		r.revoked = make(chan struct{})
	}
}

// RabbitMQ revokes its deliveries on pause. If all were returned, each trial
// would need a new prefetch. The engine therefore keeps started messages and
// returns only the others.
func TestGate_SourceThatRecalls(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	p := inboxkit.NewProvider(breaker.Config{OpenFor: testkit.ShortTimeout, OpenMax: testkit.ShortTimeout}) // long enough to reject all started messages
	cfg := p.Gated()
	cfg.Workers = 3
	hold := make(chan struct{})
	var begun atomic.Int64
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		begun.Add(1)
		<-hold
		return p.Handle(ctx, tx, msg)
	}, cfg)
	src := &recalling{Scripted: newScripted(), revoked: make(chan struct{})}
	r := inboxkit.StartSource(t, in, src, src.Scripted)
	revoked := src.revoked
	for i := range 10 {
		require.NoError(t, r.Sink.Deliver(t.Context(), src.Delivery(message(fmt.Sprint("evt_", i)), revoked)))
	}
	require.Eventually(t, func() bool { return begun.Load() == 3 }, deadline, tick)
	p.GoesDown()
	for i := 3; i < 10; i++ {
		require.Eventually(t, func() bool { return src.Answer(fmt.Sprint("evt_", i)) == inbox.ErrRevoked.Error() }, deadline, tick)
	}
	close(hold)
	require.Eventually(t, func() bool { return p.Calls.Load() > 3 }, deadline, tick)
	for i := range 3 {
		require.Empty(t, src.Answer(fmt.Sprint("evt_", i)))
	}
	src.mu.Lock()
	require.Equal(t, 1, src.pauses, "the source stayed paused")
	src.mu.Unlock()

	p.Down.Store(false)
	for i := range 3 {
		require.Eventually(t, func() bool { return src.Answer(fmt.Sprint("evt_", i)) == "settled" }, deadline, tick)
	}
	r.Stop()
	require.NoError(t, r.Wait(t))
	require.Equal(t, 3, b.Count(t, `SELECT count(*) FROM effects`))
	b.RequireNothingSpent(t, in)
}

// If a gate closes before or during a drain, messages that are not running are
// returned immediately.
func TestGate_Drain(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, when := range []string{"Before", "While"} {
		t.Run(when, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			p := inboxkit.NewProvider(breaker.Config{OpenFor: time.Hour})
			cfg := p.Gated()
			cfg.Workers, cfg.DrainTimeout = 2, time.Hour
			h := &inboxkit.Blocking{Release: make(chan struct{})}
			in := b.Inbox(t, h.Handle, cfg)
			src := &inboxkit.Pausing{Scripted: newScripted()}
			r := inboxkit.StartSource(t, in, src, src.Scripted)
			for i, key := range []string{"a", "a", "b", "", "", ""} {
				require.NoError(t, r.Sink.Deliver(t.Context(), src.Delivery(keyed(fmt.Sprint("evt_", i), key), nil)))
			}
			require.Eventually(t, func() bool { return h.Running.Load() == 2 }, deadline, tick)
			if when == "Before" {
				p.GoesDown()
				require.Eventually(t, src.Paused.Load, deadline, tick)
				r.Stop()
			} else {
				r.Stop()
				require.Eventually(t, func() bool { return len(b.Events.Kinds(inbox.Draining)) > 0 }, deadline, tick)
				p.GoesDown()
				require.Eventually(t, src.Paused.Load, deadline, tick)
			}
			for i := 3; i < 6; i++ {
				require.Eventually(t, func() bool { return src.Answer(fmt.Sprint("evt_", i)) == inbox.ErrDraining.Error() }, deadline, tick)
			}
			close(h.Release)
			require.NoError(t, r.Wait(t))
			require.Equal(t, "settled", src.Answer("evt_0"), "a running message finishes")
			require.Equal(t, "settled", src.Answer("evt_2"))
			require.Equal(t, inbox.ErrDraining.Error(), src.Answer("evt_1"), "the drain would start evt_1 only with an open gate")
			require.False(t, src.Paused.Load(), "the source may be run again")
			require.False(t, in.Stats().Paused)
			require.Len(t, b.Events.Kinds(inbox.Paused), 1)
			require.Empty(t, b.Events.Kinds(inbox.Resumed))
			b.RequireNothingSpent(t, in)
		})
	}
}

// Duplicates make no call, so a closed gate must not block them forever.
func TestGate_OnlyDuplicates(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	p := inboxkit.NewProvider(breaker.Config{})
	in := b.Inbox(t, p.Handle, p.Gated())
	queue := memory.NewQueue("payments")
	publish(t, queue, 0, 50)
	stop := runs(t, in, memory.NewSource(queue))
	require.NoError(t, queue.Wait(t.Context()))
	p.GoesDown()
	require.Eventually(t, func() bool { return in.Stats().Paused }, deadline, tick)
	publish(t, queue, 0, 50)
	require.NoError(t, queue.Wait(t.Context()))
	require.EqualValues(t, 50, in.Stats().Duplicates)
	require.NotEqual(t, breaker.Closed, p.Breaker.State())
	stop()
	require.False(t, in.Stats().Paused)
}

// In light traffic, a dependency answered 500 to one message only. Its own failures
// opened the breaker and were refunded each time, so it never became a dead letter.
func TestGate_PoisonInLightTraffic(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name     string
		failures uint32
		poisons  int
		noGate   bool
		process  bool
	}{
		{name: "Gate", failures: 3, poisons: 1},
		{name: "OtherDependency", failures: 3, poisons: 1, noGate: true},
		{name: "TwoPoisons", failures: 3, poisons: 2},
		{name: "OpensAtOnce", failures: 1, poisons: 1},
		{name: "OpensAfterStoring", failures: 4, poisons: 1},
		{name: "Process", failures: 3, poisons: 1, process: true},
		{name: "ProcessOpensAtOnce", failures: 1, poisons: 1, process: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			p := inboxkit.NewProvider(breaker.Config{Failures: tt.failures, OpenFor: 20 * time.Millisecond, OpenMax: 20 * time.Millisecond})
			p.Poison.Store("poison")
			cfg := inbox.Config{Retry: inbox.Retry{Attempts: 4, Delay: time.Millisecond, MaxDelay: time.Millisecond}}
			if !tt.noGate {
				cfg.Gates = p.Gated().Gates
			}
			in := b.Inbox(t, func(ctx context.Context, _ pgx.Tx, _ *handler.Message) error {
				return p.Call(ctx, message("poison"))
			}, cfg)
			queue := memory.NewQueue("payments")
			runs(t, in, memory.NewSource(queue))
			if !tt.process {
				publish(t, queue, 0, tt.poisons)
			}

			testkit.AwaitEvery(t, "a dead letter for each poison message", deadline, time.Millisecond, func() bool {
				// Other calls come only while the breaker is open, so they never interrupt the poison's failures.
				if p.Breaker.State() == breaker.Open {
					_ = p.Call(t.Context(), message("healthy"))
				} else if tt.process && !in.Stats().Paused {
					_, _ = in.Process(t.Context(), message("evt_0"))
				}
				return in.Stats().Dead == int64(tt.poisons)
			})

			for _, letter := range b.Letters(t) {
				require.Equal(t, dlq.Exhausted, letter.Reason)
				require.Equal(t, 4, letter.Attempts)
			}
		})
	}
}

// A dependency recovers for a moment, and fails again before a waiting message has its turn.
func TestGate_SecondOutageUsesNoAttempt(t *testing.T) {
	t.Parallel()

	b := setup(t)
	p := inboxkit.NewProvider(breaker.Config{})
	in := b.Inbox(t, p.Handle, p.Gated())

	for range 2 {
		p.Down.Store(true)
		_, err := in.Process(t.Context(), message("evt_1"))
		require.ErrorIs(t, err, inbox.ErrOutage)
		p.Down.Store(false)
		testkit.AwaitWithin(t, "a successful call", deadline, func() bool { return p.Call(t.Context(), message("other")) == nil })
	}

	b.RequireNothingSpent(t, in)
}
