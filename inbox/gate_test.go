package inbox_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/transports/memory"
)

// gated is a configuration with the provider as a gate.
func (p *provider) gated() inbox.Config {
	return inbox.Config{Workers: 4, Gates: []*breaker.Breaker{p.breaker}}
}

// While a gate is closed, the source is paused and the consumer starts one
// trial message at a time. Closing and opening are each reported once.
func TestGate(t *testing.T) {
	t.Parallel()

	b := setup(t)
	p := newProvider(breaker.Config{})
	log := &lines{}
	cfg := p.gated()
	cfg.Logger = slog.New(slog.NewTextHandler(log, nil))
	var running, most atomic.Int64
	in := b.inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		now := running.Add(1)
		defer running.Add(-1)
		if p.down.Load() {
			most.Store(max(most.Load(), now))
		}
		return p.handle(ctx, tx, msg)
	}, cfg)
	src := &pausing{scripted: newScripted()}
	r := startSource(t, in, src, src.scripted)
	require.NoError(t, r.sink.Deliver(t.Context(), src.delivery(message("first"), nil)))
	require.Eventually(t, func() bool { return src.answer("first") == "settled" }, deadline, tick)
	require.Empty(t, in.Stats().GatesClosed)

	p.goesDown()
	require.Eventually(t, func() bool { return in.Stats().Paused }, deadline, tick)
	require.Equal(t, []string{"invoices"}, in.Stats().GatesClosed)
	for i := range 100 { // for both the source and the worker
		require.NoError(t, r.sink.Deliver(t.Context(), src.delivery(message(fmt.Sprint("evt_", i)), nil)))
		_, err := in.Store(t.Context(), message(fmt.Sprint("stored_", i)))
		require.NoError(t, err, "Store needs no dependency")
	}
	require.Eventually(t, func() bool { return p.calls.Load() > 5 }, deadline, tick)
	require.True(t, in.Stats().Paused)
	require.True(t, src.paused.Load())
	require.EqualValues(t, 1, most.Load(), "one trial at a time")
	require.Equal(t, 1, b.count(t, `SELECT count(*) FROM effects`))
	b.requireNothingSpent(t, in)

	p.down.Store(false)
	src.out.Wait()
	require.Eventually(t, func() bool { return b.inboxRows(t) == 0 && !in.Stats().Paused }, deadline, tick)
	require.False(t, src.paused.Load())
	r.stop()
	require.NoError(t, r.wait(t))
	require.Equal(t, 201, b.count(t, `SELECT count(DISTINCT message_id) FROM effects`))
	require.Equal(t, 201, b.count(t, `SELECT count(*) FROM effects`))
	b.requireNothingSpent(t, in)
	require.EqualValues(t, 1, in.Stats().Outages)
	require.Empty(t, in.Stats().GatesClosed)

	require.Equal(t, 1, log.count("intake paused"))
	require.True(t, log.has("level=ERROR", "dependency=invoices", "dependency unavailable: intake paused", errUnavailable.Error()))
	require.Equal(t, 1, log.count("intake resumed"))
	require.True(t, log.has("level=INFO", "dependency=invoices", "after="))
	for _, kind := range []inbox.EventKind{inbox.Paused, inbox.Resumed} {
		events := b.events.kinds(kind)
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

	b := setup(t)
	p := newProvider(breaker.Config{})
	p.poison.Store("evt_0")
	p.goesDown()
	cfg := p.gated()
	cfg.Workers = 1
	in := b.inbox(t, p.handle, cfg)
	queue := memory.NewQueue("payments")
	publish(t, queue, 0, 30)
	stop := runs(t, in, memory.NewSource(queue))
	require.Eventually(t, func() bool { return p.calls.Load() > 3 }, deadline, tick)
	p.down.Store(false)
	require.Eventually(t, func() bool { return b.count(t, `SELECT count(*) FROM effects`) == 29 }, deadline, tick)
	p.poison.Store("")
	require.NoError(t, queue.Wait(t.Context()))
	stop()
	require.Equal(t, 30, b.count(t, `SELECT count(*) FROM effects`)+len(b.letters(t)), "evt_0 may have exhausted its attempts while others succeeded")
}

// While a gate is closed, a worker without a source leases messages only for
// trials.
func TestGate_Work(t *testing.T) {
	t.Parallel()

	b := setup(t)
	p := newProvider(breaker.Config{})
	p.goesDown()
	in := b.inbox(t, p.handle, p.gated())
	for i := range 200 {
		_, err := in.Store(t.Context(), message(fmt.Sprint("evt_", i)))
		require.NoError(t, err)
	}
	stop := works(t, in)
	require.Eventually(t, func() bool { return p.calls.Load() > 5 }, deadline, tick)
	require.LessOrEqual(t, b.count(t, `SELECT count(*) FROM inbox_messages WHERE lease_owner IS NOT NULL`), inbox.ConfigOf(in).WorkAhead)
	b.requireNothingSpent(t, in)
	stop()
	require.Zero(t, b.count(t, `SELECT count(*) FROM inbox_messages WHERE lease_owner IS NOT NULL`), "a drain releases the leases")

	p.down.Store(false)
	works(t, in)
	require.Eventually(t, func() bool { return b.inboxRows(t) == 0 }, deadline, tick)
	require.Equal(t, 200, b.count(t, `SELECT count(*) FROM effects`))
	b.requireNothingSpent(t, in)
}

// The database and a gate fail and recover in every order. No attempt is spent
// and no message is lost.
func TestGate_DatabaseAlsoUnavailable(t *testing.T) {
	t.Parallel()

	for _, first := range []string{"Database", "Dependency"} {
		for _, back := range []string{"Database", "Dependency"} {
			t.Run(first+"FailsFirst/"+back+"RecoversFirst", func(t *testing.T) {
				t.Parallel()

				b := setup(t)
				p := newProvider(breaker.Config{})
				proxy, pool := b.through(t, "")
				in := b.inboxOn(t, pool, "shipping", p.handle, p.gated())
				queue := memory.NewQueue("payments")
				publish(t, queue, 0, 50)
				stop := runs(t, in, memory.NewSource(queue))
				require.NoError(t, queue.Wait(t.Context()))

				paused := func(n int) {
					t.Helper()
					require.Eventually(t, func() bool { return len(b.events.kinds(inbox.Paused)) >= n }, deadline, tick)
				}
				cutDatabase := func() { proxy.Refuse(true); proxy.Cut() }
				if first == "Database" {
					cutDatabase()
					publish(t, queue, 50, 50)
					paused(1)
					p.goesDown()
					paused(2)
				} else {
					p.goesDown()
					publish(t, queue, 50, 50)
					require.Eventually(t, func() bool { return p.calls.Load() > 2 }, deadline, tick)
					cutDatabase()
					paused(2)
				}
				require.True(t, in.Stats().Paused)
				if back == "Database" {
					proxy.Refuse(false)
					require.Eventually(t, func() bool { return p.calls.Load() > 5 }, deadline, tick, "trials resume")
					require.Equal(t, 50, b.count(t, `SELECT count(*) FROM effects`))
					p.down.Store(false)
				} else {
					p.down.Store(false)
					require.Never(t, func() bool { return !in.Stats().Paused }, 200*time.Millisecond, tick)
					proxy.Refuse(false)
				}
				require.NoError(t, queue.Wait(t.Context()))
				stop()
				require.Equal(t, 100, b.count(t, `SELECT count(DISTINCT message_id) FROM effects`))
				require.Equal(t, 100, b.count(t, `SELECT count(*) FROM effects`))
				b.requireNothingSpent(t, in)
				require.False(t, in.Stats().Paused)
			})
		}
	}
}

// While a gate is closed, Process returns ErrOutage. Once the breaker allows a
// trial, a call of Process makes it.
func TestGate_Process(t *testing.T) {
	t.Parallel()

	b := setup(t)
	p := newProvider(breaker.Config{OpenFor: 300 * time.Millisecond})
	in := b.inbox(t, p.handle, p.gated())
	_, err := in.Process(t.Context(), message("evt_1"))
	require.NoError(t, err)
	p.goesDown()
	require.Equal(t, []string{"invoices"}, in.Stats().GatesClosed)
	claims := len(b.events.kinds(inbox.Claimed))
	_, err = in.Process(t.Context(), message("evt_2"))
	require.ErrorIs(t, err, inbox.ErrOutage)
	require.ErrorIs(t, err, breaker.ErrOpen)
	require.Len(t, b.events.kinds(inbox.Claimed), claims, "no attempt started")
	var depErr *inbox.DependencyError
	require.ErrorAs(t, err, &depErr)
	require.Equal(t, "invoices", depErr.Name)
	require.ErrorContains(t, err, `dependency "invoices" is unavailable`)
	require.Zero(t, p.calls.Load())
	outcome, err := in.Store(t.Context(), message("evt_3"))
	require.NoError(t, err, "Store still works")
	require.Equal(t, handler.Stored, outcome)

	require.Eventually(t, func() bool { return p.breaker.RetryIn() == 0 }, deadline, tick)
	_, err = in.Process(t.Context(), message("evt_2"))
	require.ErrorIs(t, err, inbox.ErrOutage)
	require.ErrorIs(t, err, errUnavailable)
	require.EqualValues(t, 1, p.calls.Load())

	p.down.Store(false)
	require.Eventually(t, func() bool {
		outcome, err := in.Process(t.Context(), message("evt_2"))
		return err == nil && outcome == handler.Processed
	}, deadline, tick)
	require.Equal(t, 1, b.effects(t, "evt_2"))
	b.requireNothingSpent(t, in)
}

// A message that waits for a dependency blocks its key, whether it is delivered
// or stored.
func TestGate_KeepsOrder(t *testing.T) {
	t.Parallel()

	for _, gate := range []bool{true, false} {
		t.Run(fmt.Sprintf("Gate=%t", gate), func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			p := newProvider(breaker.Config{})
			seen := b.sequence(t, func(*handler.Message) error { return nil })
			cfg := inbox.Config{Workers: 4, Ordering: inbox.Strict}
			if gate {
				cfg.Gates = p.gated().Gates
			}
			in := b.inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				if err := p.call(ctx, msg); err != nil {
					return err
				}
				return seen.handle(ctx, tx, msg)
			}, cfg)
			p.goesDown()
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
			require.Eventually(t, func() bool { return p.calls.Load() > 10 }, deadline, tick)
			p.down.Store(false)
			require.NoError(t, queue.Wait(t.Context()))
			require.Eventually(t, func() bool { return b.inboxRows(t) == 0 }, deadline, tick)
			stop()
			got := seen.seen(t)
			require.Len(t, got, len(want))
			for _, key := range []string{"a", "b", "c"} {
				of := slices.DeleteFunc(slices.Clone(got), func(id string) bool { return id[:1] != key })
				require.IsIncreasing(t, of)
			}
			b.requireNothingSpent(t, in)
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
