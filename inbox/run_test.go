package inbox_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/memory"
)

// Revoked deliveries that have not started are returned immediately. Running
// ones finish, and other deliveries are unaffected.
func TestRun_Revoked(t *testing.T) {
	t.Parallel()

	b := setup(t)
	h := &inboxkit.Blocking{Release: make(chan struct{})}
	in := b.Inbox(t, h.Handle, inbox.Config{Workers: 1})
	src := newScripted()
	r := start(t, in, src)
	revoked := make(chan struct{})
	require.NoError(t, r.Sink.Deliver(t.Context(), src.Delivery(message("running"), revoked)))
	require.Eventually(t, func() bool { return h.Running.Load() == 1 }, deadline, tick)
	require.NoError(t, r.Sink.Deliver(t.Context(), src.Delivery(message("waiting"), revoked)))
	require.NoError(t, r.Sink.Deliver(t.Context(), src.Delivery(message("other"), nil)))

	close(revoked)
	require.Eventually(t, func() bool { return src.Answer("waiting") == inbox.ErrRevoked.Error() }, deadline, tick)
	require.NoError(t, r.Sink.Deliver(t.Context(), src.Delivery(message("late"), revoked)))
	require.Eventually(t, func() bool { return src.Answer("late") == inbox.ErrRevoked.Error() }, deadline, tick)
	close(h.Release)
	require.Eventually(t, func() bool { return src.Answer("other") == "settled" }, deadline, tick)
	require.Equal(t, "settled", src.Answer("running"))
	r.Stop()
	require.NoError(t, r.Wait(t))
}

// Deliver blocks at the limit of messages or bytes. An empty engine admits one
// message of any size.
func TestRun_Full(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name string
		cfg  inbox.Config
	}{
		{name: "Messages", cfg: inbox.Config{MaxInFlight: 2, Workers: 1}},
		{name: "Bytes", cfg: inbox.Config{MaxInFlightBytes: 16, Workers: 1}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			h := &inboxkit.Blocking{Release: make(chan struct{})}
			in := b.Inbox(t, h.Handle, tt.cfg)
			src := newScripted()
			r := start(t, in, src)
			for _, id := range []string{"evt_1", "evt_2"} { // 8 bytes each
				require.NoError(t, r.Sink.Deliver(t.Context(), src.Delivery(message(id), nil)))
			}
			ctx, cancel := context.WithCancel(t.Context())
			blocked := make(chan error, 1)
			go func() { blocked <- r.Sink.Deliver(ctx, &handler.Delivery{Message: message("evt_3")}) }()
			select {
			case err := <-blocked:
				t.Fatalf("Deliver did not block: %v", err)
			case <-time.After(50 * time.Millisecond):
			}
			cancel()
			require.ErrorIs(t, <-blocked, context.Canceled, "the delivery is not accepted")

			go func() { blocked <- r.Sink.Deliver(t.Context(), src.Delivery(message("evt_4"), nil)) }()
			close(h.Release)
			require.NoError(t, <-blocked, "there is room again")
			require.Eventually(t, func() bool { return src.Answer("evt_4") == "settled" }, deadline, tick)
			r.Stop()
			require.NoError(t, r.Wait(t))
		})
	}
}

// If the source fails, Run settles or returns the accepted deliveries, then
// returns the source's error.
func TestRun_SourceFails(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, effect, inbox.Config{})
	broken := errors.New("topic is forbidden")
	src := newScripted()
	err := in.Run(t.Context(), sourceFunc(func(ctx context.Context, sink handler.Sink) error {
		if err := sink.Deliver(ctx, src.Delivery(message("evt_1"), nil)); err != nil {
			return err
		}
		return broken
	}))

	require.ErrorIs(t, err, broken)
	require.NotEmpty(t, src.Answer("evt_1"))
}

type sourceFunc func(ctx context.Context, sink handler.Sink) error

func (f sourceFunc) Run(ctx context.Context, sink handler.Sink) error { return f(ctx, sink) }

// Run keeps the order per key despite intermittent failures.
func TestRun_OrderPerKey(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.Exec(t, `CREATE TABLE log (seq bigserial, key text, n int)`)
	var calls atomic.Int64
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if calls.Add(1)%7 == 0 {
			return errors.New("intermittent failure")
		}
		_, err := tx.Exec(ctx, `INSERT INTO log (key, n) VALUES ($1, $2)`, string(msg.Key), msg.Version)
		return err
	}, inbox.Config{QuickAttempts: 50})
	queue := memory.NewQueue("payments")
	const keys, each = 10, 30
	for n := 1; n <= each; n++ {
		for k := range keys {
			require.NoError(t, queue.Publish(t.Context(), []*handler.Message{{
				ID: fmt.Sprintf("%d-%d", k, n), Key: []byte(fmt.Sprint("k", k)), Version: int64(n),
			}})[0])
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- in.Run(ctx, memory.NewSource(queue)) }()
	require.NoError(t, queue.Wait(t.Context()))
	cancel()
	require.NoError(t, <-done)

	require.Equal(t, keys*each, b.Count(t, `SELECT count(*) FROM log`))
	require.Zero(t, b.Count(t, `SELECT count(*) FROM (SELECT n, row_number() OVER (PARTITION BY key ORDER BY seq) AS want FROM log) x WHERE n <> want`))
}

// Messages are read-only, but a handler may clear a decoded payload. The engine
// then released too few bytes, and the in-flight budget leaked.
func TestRun_PayloadDroppedByHandler(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		msg.Payload = nil
		return effect(ctx, tx, msg)
	}, inbox.Config{MaxInFlightBytes: 16})
	src := newScripted()
	r := start(t, in, src)
	for i := range 4 { // 8 bytes each
		require.NoError(t, r.Sink.Deliver(t.Context(), src.Delivery(message(fmt.Sprint("evt_", i)), nil)))
	}
	require.Eventually(t, func() bool { return in.Stats().Processed == 4 && in.Stats().Running == 0 }, deadline, tick)

	lock, err := b.Pool.Begin(t.Context())
	require.NoError(t, err)
	_, err = lock.Exec(t.Context(), `LOCK TABLE effects`)
	require.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()
	for _, id := range []string{"evt_4", "evt_5"} {
		require.NoError(t, r.Sink.Deliver(ctx, src.Delivery(message(id), nil)), "there is room for two")
	}
	require.NoError(t, lock.Rollback(t.Context()))
	r.Stop()
	require.NoError(t, r.Wait(t))
}

// A delivery accepted during a revocation was returned only once a worker was
// free. In an outage, this blocked the source until recovery.
func TestRun_RevokedDuringDeliver(t *testing.T) {
	t.Parallel()

	b := setup(t)
	h := &inboxkit.Blocking{Release: make(chan struct{})}
	in := b.Inbox(t, h.Handle, inbox.Config{Workers: 1})
	src := newScripted()
	r := start(t, in, src)
	require.NoError(t, r.Sink.Deliver(t.Context(), src.Delivery(message("running"), nil)))
	require.Eventually(t, func() bool { return h.Running.Load() == 1 }, deadline, tick)

	revoked := make(chan struct{})
	first := src.Delivery(message("first"), revoked)
	returned, goingBack, proceed := first.Returned, make(chan struct{}), make(chan struct{})
	first.Returned = func(err error) {
		close(goingBack)
		<-proceed
		returned(err)
	}
	require.NoError(t, r.Sink.Deliver(t.Context(), first))
	close(revoked)
	<-goingBack
	require.NoError(t, r.Sink.Deliver(t.Context(), src.Delivery(message("second"), revoked)))
	close(proceed)
	require.Eventually(t, func() bool { return src.Answer("second") == inbox.ErrRevoked.Error() }, deadline, tick)

	close(h.Release)
	r.Stop()
	require.NoError(t, r.Wait(t))
}

// In an outage, a started message was returned after its successors. A RabbitMQ
// quorum queue redelivers in the order of return, so each outage reordered the
// key.
func TestRun_ReturnsInOrder(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, ends := range []string{"Revoked", "Drained"} {
		t.Run(ends, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			proxy, pool := b.through(t, "")
			in := b.InboxOn(t, pool, "shipping", effect, inbox.Config{StatementTimeout: testkit.ShortTimeout})
			src := newScripted()
			r := start(t, in, src)
			proxy.Refuse(true)
			proxy.Cut()
			revoked := make(chan struct{})
			var mu sync.Mutex
			var order []string
			var want []string
			for i := range 50 {
				msg := message(fmt.Sprintf("evt_%d", i))
				msg.Key = []byte("k")
				d := src.Delivery(msg, revoked)
				returned := d.Returned
				d.Returned = func(err error) {
					mu.Lock()
					order = append(order, msg.ID)
					mu.Unlock()
					returned(err)
				}
				want = append(want, msg.ID)
				require.NoError(t, r.Sink.Deliver(t.Context(), d))
			}
			require.Eventually(t, func() bool { return in.Stats().Paused && in.Stats().Running == 0 }, deadline, tick)

			if ends == "Revoked" {
				close(revoked)
				src.Out.Wait()
			}
			r.Stop()
			require.NoError(t, r.Wait(t))

			require.Equal(t, want, order)
		})
	}
}

func TestRun_NoSource(t *testing.T) {
	t.Parallel()

	require.ErrorContains(t, setup(t).Inbox(t, effect, inbox.Config{}).Run(t.Context(), nil), "source is nil")
}
