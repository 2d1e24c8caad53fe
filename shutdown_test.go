package semel_test

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/codectest"
	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/internal/testkit/slottest"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/outbox/replication"
	"github.com/semel-go/semel/schema"
	"github.com/semel-go/semel/transports/memory"
)

// No message has run when the shutdown begins, and they are more than a worker prefetches.
func TestShutdown_PublishesTheEventsOfStoredMessages(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name   string
		change func(*semel.Consumer)
	}{
		{name: "Plain", change: func(*semel.Consumer) {}},
		{name: "Strict", change: func(c *semel.Consumer) { c.Config.Ordering = inbox.Strict }},
		{name: "BesideASource", change: func(c *semel.Consumer) { c.Source = memory.NewSource(memory.NewQueue("idle")) }},
		{name: "Batches", change: func(c *semel.Consumer) { c.Config.MaxBatch = 4 }},
		{name: "ViaInbox", change: func(c *semel.Consumer) { c.Config.Ordering = inbox.ViaInbox }},
		{name: "Shadow", change: func(c *semel.Consumer) { c.Config.Shadow = true }},
		{name: "Encrypted", change: func(c *semel.Consumer) { c.Config.Codec = codectest.New("key") }},
	}
	for _, tt := range services.Sample(tests, 3) {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b, ids := setup(t), numbered("m", 20)
			b.cfg.Consumers[0].Handler = b.writeEventAtShutdown
			tt.change(&b.cfg.Consumers[0])
			r := b.start(t)
			r.store(t, "one order", ids...)

			require.NoError(t, r.stop(t))

			require.ElementsMatch(t, ids, b.broker.payloads())
			require.Zero(t, b.count(t, "outbox WHERE published_at IS NULL"))
			require.Zero(t, b.count(t, "relay_leases WHERE owner IS NOT NULL"))
			require.Equal(t, 1, b.broker.closed())
		})
	}
}

// The end of a source must not stop the worker of stored messages. One slow handler would
// then hold up all others. There are several consumers, because a race would pick the worker.
func TestShutdown_SlowHandlerBesideASourceHoldsUpNoStoredMessage(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, names := setup(t), numbered("consumer", 4)
	b.pool, b.cfg.Consumers = b.db.NewPool(t, int32(2*len(names)+2)), nil
	var slow, last, stopped atomic.Int32
	h := func(ctx context.Context, _ pgx.Tx, msg *handler.Message) error {
		if msg.ID == "last" {
			last.Add(1)
			return nil
		}
		slow.Add(1)
		return testkit.Poll(ctx, "the last messages", func() bool { return int(last.Load()) >= len(names) })
	}
	for _, name := range names {
		c := b.consumer(name, h)
		c.Source, c.Config.HandlerTimeout, c.Config.DrainTimeout = idleSource{&stopped}, time.Hour, time.Hour
		b.cfg.Consumers = append(b.cfg.Consumers, c)
	}
	r := b.start(t)
	storeForAll := func(id string) {
		for _, name := range names {
			_, err := r.Inbox(name).Store(t.Context(), &handler.Message{ID: id})
			require.NoError(t, err)
		}
	}
	storeForAll("slow")
	testkit.Await(t, "the slow handlers", func() bool { return int(slow.Load()) >= len(names) })
	r.cancel()
	testkit.Await(t, "the end of the sources", func() bool { return int(stopped.Load()) == len(names) })

	storeForAll("last")

	require.NoError(t, r.wait(t))
	require.Zero(t, b.count(t, "inbox_messages"))
}

// idleSource delivers nothing, and counts its end.
type idleSource struct{ stopped *atomic.Int32 }

func (s idleSource) Run(ctx context.Context, _ handler.Sink) error {
	<-ctx.Done()
	s.stopped.Add(1)
	return nil
}

func TestShutdown_WithTheRelayOnTheLog(t *testing.T) {
	t.Parallel()
	services.Long(t)

	b, ids := setupOn(t, slottest.New(t).DB), numbered("m", 5)
	b.cfg.Consumers[0].Handler = b.writeEventAtShutdown
	b.cfg.Relays[0].Config.Engine = replication.Engine{}
	r := b.start(t)
	testkit.Await(t, "a relay on the log", func() bool { return r.Relay("").Stats().FollowsLog })
	r.store(t, "", ids...)

	require.NoError(t, r.stop(t))

	require.ElementsMatch(t, ids, b.broker.payloads())
}

func TestShutdown_WithASynchronousStandby(t *testing.T) {
	t.Parallel()
	services.Long(t)

	db := &pgtest.DB{Schema: schema.Default, URL: pgserver.StartPair(t, pgserver.PairConfig{}).URL()}
	b, ids := setupOn(t, db), numbered("m", 20)
	b.cfg.Migrate, b.cfg.Consumers[0].Handler = true, b.writeEventAtShutdown
	r := b.start(t)
	r.store(t, "", ids...)

	require.NoError(t, r.stop(t))

	require.ElementsMatch(t, ids, b.broker.payloads())
}

// A source's handler, a request and a task all write their event after the shutdown has begun.
func TestShutdown_PublishesTheEventsOfWorkInProgress(t *testing.T) {
	t.Parallel()

	b, queue := setup(t), memory.NewQueue("orders")
	var inProgress atomic.Int32
	write := func(ctx context.Context, id string) error {
		inProgress.Add(1)
		return pgx.BeginFunc(ctx, b.db.Pool, func(tx pgx.Tx) error { return b.writeEventAtShutdown(ctx, tx, &handler.Message{ID: id}) })
	}
	b.cfg.Consumers[0].Source = memory.NewSource(queue)
	b.cfg.Consumers[0].Handler = func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		inProgress.Add(1)
		return b.writeEventAtShutdown(ctx, tx, msg)
	}
	s := b.addSite()
	s.HandleFunc("/", func(_ http.ResponseWriter, req *http.Request) { _ = write(req.Context(), "request") })
	r := b.start(t, func(ctx context.Context) error { return write(context.WithoutCancel(ctx), "task") })
	require.NoError(t, queue.Publish(t.Context(), []*handler.Message{{ID: "delivery"}})[0])
	go func() {
		_ = testkit.Poll(t.Context(), "three writers", func() bool { return inProgress.Load() >= 3 })
		r.cancel()
	}()

	require.Equal(t, http.StatusOK, s.get(t, "/"))

	require.NoError(t, r.wait(t))
	require.ElementsMatch(t, []string{"delivery", "request", "task"}, b.broker.payloads())
	require.NoError(t, queue.Wait(t.Context()), "the delivery is acknowledged")
}

// The inbox has accepted a message, but the start still waits for the check of the relay.
func TestShutdown_FinishesAStartThatHasAcceptedAMessage(t *testing.T) {
	t.Parallel()

	b := setup(t)
	type caller struct{}
	b.connect(t, func(config *pgxpool.Config) {
		config.PrepareConn = func(ctx context.Context, _ *pgx.Conn) (bool, error) {
			if ctx.Value(caller{}) == nil {
				return true, nil
			}
			return true, testkit.Poll(ctx, "the shutdown", b.isShuttingDown)
		}
	})
	service := b.newService(t)
	ctx, cancel := context.WithCancel(context.WithValue(t.Context(), caller{}, "Run"))
	ended := make(chan error, 1)
	go func() { ended <- service.Run(ctx) }()
	_, err := service.Inbox(payments).Store(t.Context(), &handler.Message{ID: "early"})

	cancel()

	require.NoError(t, errors.Join(err, <-ended))
	require.Equal(t, []string{"early"}, b.broker.payloads())
}

// The other process owns half of the shards. The shutdown waits until it has published their events.
func TestShutdown_BesideAnotherProcess(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, ids := setup(t), numbered("m", 20)
	other := setupOn(t, b.db)
	other.cfg.Consumers = nil
	other.start(t)
	b.cfg.Consumers[0].Handler = b.writeEventAtShutdown
	r := b.start(t)
	testkit.Await(t, "two owners", func() bool {
		return b.count(t, "(SELECT DISTINCT owner FROM relay_leases WHERE owner IS NOT NULL) AS o") == 2
	})
	r.store(t, "", ids...)

	require.NoError(t, r.stop(t))

	require.ElementsMatch(t, ids, append(b.broker.payloads(), other.broker.payloads()...))
}

// Such messages and events wait for a retry or an operator, so a wait for them would take the whole timeout.
func TestShutdown_DoesNotWaitForFailures(t *testing.T) {
	t.Parallel()

	b := setup(t)
	later := handler.RetryAfter(time.Hour, errRefused)
	b.cfg.Consumers[0].Config.Ordering = inbox.Strict
	b.cfg.Consumers[0].Handler = func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		switch msg.ID {
		case "delayed":
			return later
		case "parked":
			return handler.Permanent(errRefused)
		}
		return b.writeEventAtShutdown(ctx, tx, msg)
	}
	b.cfg.Relays[0].Config.Validate = func(msg *handler.Message) error {
		switch string(msg.Payload) {
		case "failing":
			return errRefused
		case "quarantined":
			return handler.Permanent(errRefused)
		}
		return nil
	}
	r := b.start(t)
	for _, bad := range []string{"delayed", "parked", "failing", "quarantined"} {
		r.store(t, bad, bad, "behind "+bad)
	}
	r.store(t, "", "good")

	require.NoError(t, r.stop(t))

	require.Equal(t, []string{"good"}, b.broker.payloads())
	require.Empty(t, b.log.Lines("could not drain the"))
}

// requireEnded accepts the error of a shutdown whose short timeout a loaded machine has missed.
func requireEnded(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		require.ErrorContains(t, err, "not stopped within the ShutdownTimeout")
	}
}

// The handler, the request and the attempt would each wait for an hour.
func TestShutdown_CancelsWorkThatHangs(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	var hanging atomic.Int32
	hang := func(ctx context.Context) error {
		hanging.Add(1)
		defer hanging.Add(-1)
		<-ctx.Done()
		return ctx.Err()
	}
	b.cfg.ShutdownTimeout = testkit.ShortTimeout
	consumer, relay := &b.cfg.Consumers[0], &b.cfg.Relays[0]
	consumer.Config.HandlerTimeout, consumer.Config.DrainTimeout = time.Hour, time.Hour
	consumer.Handler = func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.ID == "hangs" {
			return hang(ctx)
		}
		return b.writeEvent(ctx, tx, msg)
	}
	relay.Config.AttemptTimeout, relay.Config.Lease = time.Hour, 3*time.Hour
	b.broker.answer = func(ctx context.Context, _ string) error { return hang(ctx) }
	s := b.addSite()
	s.HandleFunc("/", func(_ http.ResponseWriter, req *http.Request) { _ = hang(req.Context()) })
	r := b.start(t)
	r.store(t, "", "event")
	testkit.Await(t, "an attempt", func() bool { return hanging.Load() == 1 })
	r.store(t, "", "hangs")
	url := "http://" + s.awaitAddress(t)
	go func() { _, _ = http.Get(url) }() // It gets no response.
	testkit.Await(t, "a handler and a request", func() bool { return hanging.Load() == 3 })

	requireEnded(t, r.stop(t))

	testkit.Await(t, "the end of all work", func() bool {
		leases := b.count(t, "relay_leases WHERE owner IS NOT NULL") + b.count(t, "inbox_messages WHERE lease_owner IS NOT NULL")
		return hanging.Load() == 0 && leases == 0 && b.broker.closed() == 1
	})
	require.Equal(t, 1, b.count(t, "inbox_messages WHERE attempts = 0"))
	require.Equal(t, 1, b.count(t, "outbox WHERE published_at IS NULL AND attempts = 0"))
	require.True(t, b.log.Has("could not drain the inbox"))
	require.True(t, b.log.Has("could not drain the outbox"))
}

func TestShutdown_EndsWithoutTheDatabase(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, fault := range []string{"Cut", "Silent"} {
		t.Run(fault, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.cfg.ShutdownTimeout = time.Second
			b.cfg.Consumers[0].Config.StatementTimeout, b.cfg.Relays[0].Config.StatementTimeout = time.Hour, time.Hour
			proxy := b.throughProxy(t)
			defer proxy.Resume()
			r := b.start(t)
			if fault == "Cut" {
				proxy.Refuse(true)
				proxy.Cut()
			} else {
				proxy.Pause()
			}

			requireEnded(t, r.stop(t))

			testkit.Await(t, "a closed publisher", func() bool { return b.broker.closed() == 1 })
		})
	}
}

func TestShutdown_NamesATaskThatIgnoresItsContext(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, entered, release := setup(t), make(chan struct{}), make(chan struct{})
	defer close(release)
	b.cfg.ShutdownTimeout = 500 * time.Millisecond
	r := b.start(t, func(context.Context) error { close(entered); <-release; return nil })
	<-entered

	require.Regexp(t, "not stopped within the ShutdownTimeout of 500ms: .*task 1", r.stop(t))
}

// plainCloser has the method of io.Closer. It cannot be compared, so == would panic.
type plainCloser struct {
	handler.Publisher
	onClose func() error
}

func (c plainCloser) Close() error { return c.onClose() }

func TestShutdown_ClosesEachPublisherOnce(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var plainCloses atomic.Int32
	plain := plainCloser{onClose: func() error { plainCloses.Add(1); return errRefused }}
	b.cfg.Consumers, b.cfg.Relays = nil, nil
	for i, publisher := range []handler.Publisher{b.broker, plain, b.broker, plain, memory.NewQueue("without Close")} {
		b.cfg.Relays = append(b.cfg.Relays, semel.Relay{Publisher: publisher, Config: outbox.RelayConfig{Schema: numbered("never_migrated", 5)[i]}})
	}

	err := run(t, b.newService(t)).wait(t)

	require.ErrorIs(t, err, errRefused)
	require.Equal(t, 1, b.broker.closed())
	require.EqualValues(t, 2, plainCloses.Load(), "two values that cannot be compared")
}

// A paused consumer keeps the service ready, and the shutdown does not wait for its stored messages.
func TestShutdown_LeavesTheMessagesOfAPausedConsumer(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	r := b.start(t)
	_, err := inboxstore.New(b.db.Schema).Pause(t.Context(), b.db.Pool, payments, "ann", "")
	require.NoError(t, err)
	testkit.Await(t, "the pause", func() bool { return r.Inbox(payments).Stats().Paused })
	r.store(t, "one order", "m1", "m2")
	r.awaitReady(t)

	require.NoError(t, r.stop(t))

	require.Empty(t, b.broker.payloads())
	require.Equal(t, 2, b.count(t, "inbox_messages WHERE lease_owner IS NULL"))
	require.False(t, b.log.Has("could not drain the inbox"))
}

// A task and two handlers end after the first fifth of the shutdown. A message that waits for those handlers
// could be cancelled in the middle of a call, so it does not start, and uses no attempt. The handlers' events
// are still published.
func TestShutdown_StartsNoMessageLate(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	timer := func(t *testing.T, b *testBundle, _ *running) func() {
		t.Helper()
		require.NoError(t, pgx.BeginFunc(t.Context(), b.db.Pool, func(tx pgx.Tx) error {
			return inbox.NewTimers(b.db.Schema, payments).Set(t.Context(), tx, inbox.Timer{ID: "second"})
		}))
		return func() { require.Equal(t, 1, b.count(t, "inbox_messages WHERE attempts = 0 AND lease_owner IS NULL")) }
	}
	storedFor := func(consumer string) func(*testing.T, *testBundle, *running) func() {
		return func(t *testing.T, b *testBundle, r *running) func() {
			t.Helper()
			_, err := r.Inbox(consumer).Store(t.Context(), &handler.Message{ID: "second"})
			require.NoError(t, err)
			return func() { require.Equal(t, 1, b.count(t, "inbox_messages WHERE attempts = 0 AND lease_owner IS NULL")) }
		}
	}
	process := func(t *testing.T, _ *testBundle, r *running) func() {
		t.Helper()
		done := make(chan error, 1)
		go func() {
			_, err := r.Inbox(payments).Process(t.Context(), &handler.Message{ID: "second"})
			done <- err
		}()
		return func() { require.ErrorIs(t, <-done, inbox.ErrDraining) }
	}
	processBatch := func(t *testing.T, _ *testBundle, r *running) func() {
		t.Helper()
		done := make(chan []inbox.Result, 1)
		go func() {
			results, _ := r.Inbox(payments).ProcessBatch(t.Context(), []*handler.Message{{ID: "second"}, {ID: "third"}})
			done <- results
		}()
		return func() { require.ErrorIs(t, (<-done)[1].Err, inbox.ErrDraining) }
	}
	tests := []struct {
		name     string
		maxBatch int
		send     func(*testing.T, *testBundle, *running) (requireLeft func())
	}{
		{name: "Stored", send: storedFor(payments)},
		{name: "Timer", send: timer},
		{name: "WaitsForAConnection", send: storedFor("other")},
		{name: "Process", send: process},
		{name: "ProcessBatch", maxBatch: 4, send: processBatch},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			var started atomic.Int32
			var isLate atomic.Bool
			slowTask := func(ctx context.Context) error {
				<-ctx.Done()
				time.Sleep(3 * time.Second)
				isLate.Store(true)
				return nil
			}
			h := func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				started.Add(1)
				if err := testkit.Poll(ctx, "the end of the task", isLate.Load); err != nil {
					return err
				}
				return b.writeEvent(ctx, tx, msg)
			}
			b.cfg.ShutdownTimeout = 10 * time.Second // Messages start until second 2, and are cancelled at second 6.
			b.cfg.Consumers = []semel.Consumer{b.consumer(payments, h), b.consumer("busy", h), b.consumer("other", h)}
			b.cfg.Consumers[0].Config.Workers, b.cfg.Consumers[0].Config.MaxBatch = 1, tt.maxBatch
			r := b.start(t, slowTask)
			r.store(t, "", "first")
			_, err := r.Inbox("busy").Store(t.Context(), &handler.Message{ID: "busy"})
			require.NoError(t, err)
			testkit.Await(t, "a handler on each of the two connections for handlers", func() bool { return started.Load() == 2 })
			requireLeft := tt.send(t, b, r)
			testkit.Await(t, "the second message", func() bool {
				return r.Inbox(payments).Stats().Waiting+r.Inbox("other").Stats().Running > 0
			})

			require.NoError(t, r.stop(t))

			require.EqualValues(t, 2, started.Load())
			requireLeft()
			require.ElementsMatch(t, []string{"first", "busy"}, b.broker.payloads())
		})
	}
}
