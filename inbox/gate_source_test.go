package inbox_test

import (
	"context"
	"fmt"
	"sync"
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

// recalling is a source that revokes its deliveries when it is paused.
type recalling struct {
	*scripted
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

	b := setup(t)
	p := newProvider(breaker.Config{OpenFor: 2 * time.Second, OpenMax: 2 * time.Second}) // long enough to reject all started messages
	cfg := p.gated()
	cfg.Workers = 3
	hold := make(chan struct{})
	var begun atomic.Int64
	in := b.inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		begun.Add(1)
		<-hold
		return p.handle(ctx, tx, msg)
	}, cfg)
	src := &recalling{scripted: newScripted(), revoked: make(chan struct{})}
	r := startSource(t, in, src, src.scripted)
	revoked := src.revoked
	for i := range 10 {
		require.NoError(t, r.sink.Deliver(t.Context(), src.delivery(message(fmt.Sprint("evt_", i)), revoked)))
	}
	require.Eventually(t, func() bool { return begun.Load() == 3 }, deadline, tick)
	p.goesDown()
	for i := 3; i < 10; i++ {
		require.Eventually(t, func() bool { return src.answer(fmt.Sprint("evt_", i)) == inbox.ErrRevoked.Error() }, deadline, tick)
	}
	close(hold)
	require.Eventually(t, func() bool { return p.calls.Load() > 3 }, deadline, tick)
	for i := range 3 {
		require.Empty(t, src.answer(fmt.Sprint("evt_", i)))
	}
	src.mu.Lock()
	require.Equal(t, 1, src.pauses, "the source stayed paused")
	src.mu.Unlock()

	p.down.Store(false)
	for i := range 3 {
		require.Eventually(t, func() bool { return src.answer(fmt.Sprint("evt_", i)) == "settled" }, deadline, tick)
	}
	r.stop()
	require.NoError(t, r.wait(t))
	require.Equal(t, 3, b.count(t, `SELECT count(*) FROM effects`))
	b.requireNothingSpent(t, in)
}

// If a gate closes before or during a drain, messages that are not running are
// returned immediately.
func TestGate_Drain(t *testing.T) {
	t.Parallel()

	for _, when := range []string{"Before", "While"} {
		t.Run(when, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			p := newProvider(breaker.Config{OpenFor: time.Hour})
			cfg := p.gated()
			cfg.Workers, cfg.DrainTimeout = 2, time.Hour
			h := &blocking{release: make(chan struct{})}
			in := b.inbox(t, h.handle, cfg)
			src := &pausing{scripted: newScripted()}
			r := startSource(t, in, src, src.scripted)
			for i, key := range []string{"a", "a", "b", "", "", ""} {
				require.NoError(t, r.sink.Deliver(t.Context(), src.delivery(keyed(fmt.Sprint("evt_", i), key), nil)))
			}
			require.Eventually(t, func() bool { return h.running.Load() == 2 }, deadline, tick)
			if when == "Before" {
				p.goesDown()
				require.Eventually(t, src.paused.Load, deadline, tick)
				r.stop()
			} else {
				r.stop()
				require.Eventually(t, func() bool { return len(b.events.kinds(inbox.Draining)) > 0 }, deadline, tick)
				p.goesDown()
				require.Eventually(t, src.paused.Load, deadline, tick)
			}
			for i := 3; i < 6; i++ {
				require.Eventually(t, func() bool { return src.answer(fmt.Sprint("evt_", i)) == inbox.ErrDraining.Error() }, deadline, tick)
			}
			close(h.release)
			require.NoError(t, r.wait(t))
			require.Equal(t, "settled", src.answer("evt_0"), "a running message finishes")
			require.Equal(t, "settled", src.answer("evt_2"))
			require.Equal(t, inbox.ErrDraining.Error(), src.answer("evt_1"), "the drain would start evt_1 only with an open gate")
			require.False(t, src.paused.Load(), "the source may be run again")
			require.False(t, in.Stats().Paused)
			require.Len(t, b.events.kinds(inbox.Paused), 1)
			require.Empty(t, b.events.kinds(inbox.Resumed))
			b.requireNothingSpent(t, in)
		})
	}
}

// Duplicates make no call, so a closed gate must not block them forever.
func TestGate_OnlyDuplicates(t *testing.T) {
	t.Parallel()

	b := setup(t)
	p := newProvider(breaker.Config{})
	in := b.inbox(t, p.handle, p.gated())
	queue := memory.NewQueue("payments")
	publish(t, queue, 0, 50)
	stop := runs(t, in, memory.NewSource(queue))
	require.NoError(t, queue.Wait(t.Context()))
	p.goesDown()
	require.Eventually(t, func() bool { return in.Stats().Paused }, deadline, tick)
	publish(t, queue, 0, 50)
	require.NoError(t, queue.Wait(t.Context()))
	require.EqualValues(t, 50, in.Stats().Duplicates)
	require.NotEqual(t, breaker.Closed, p.breaker.State())
	stop()
	require.False(t, in.Stats().Paused)
}
