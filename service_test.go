package semel_test

import (
	"context"
	"net"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/memory"
)

// unconnected returns a pool that no test uses for a statement.
func unconnected(t *testing.T) *pgxpool.Pool {
	t.Helper()
	pool, err := pgxpool.New(t.Context(), "host=127.0.0.1 pool_max_conns=4")
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return pool
}

func TestNew_ReportsAllInvalidSettings(t *testing.T) {
	t.Parallel()

	_, err := semel.New(unconnected(t), semel.Config{
		Consumers:       []semel.Consumer{{Name: "a", Handler: handler.Skip}, {Name: "a"}},
		Relays:          []semel.Relay{{Publisher: &broker{}}, {}},
		Servers:         []*http.Server{nil},
		Listeners:       make([]net.Listener, 2),
		ShutdownTimeout: -1,
	})

	for _, want := range []string{
		`two consumers have the name "a"`, "handler is nil", `two relays have the schema "semel"`, "publisher is nil",
		"Servers[0] is nil", "more Listeners (2) than Servers (1)", "ShutdownTimeout is -1ns",
	} {
		require.ErrorContains(t, err, want)
	}
	_, err = semel.New(unconnected(t), semel.Config{})
	require.ErrorContains(t, err, "no consumer and no relay")
	_, err = semel.New(nil, semel.Config{})
	require.ErrorContains(t, err, "pool is nil")
}

func TestService_FindsItsParts(t *testing.T) {
	t.Parallel()

	cfg := semel.Config{
		Consumers: []semel.Consumer{{Name: "a", Handler: handler.Skip}, {Name: "b", Handler: handler.Skip}},
		Relays:    []semel.Relay{{Publisher: &broker{}}},
	}
	service, err := semel.New(unconnected(t), cfg)
	require.NoError(t, err)

	require.Equal(t, "b", service.Inbox("b").Consumer())
	require.Same(t, service.Relay(""), service.Relay("semel"))
	require.PanicsWithValue(t, `semel: the service has no consumer "c"`, func() { service.Inbox("c") })
	require.PanicsWithValue(t, `semel: the service has no relay of schema "other"`, func() { service.Relay("other") })
	require.Zero(t, cfg.Consumers[0].Config, "the caller's config")
}

// Each handler needs a second connection, as the crash mark of a redelivered message does.
// If handlers could hold the whole pool, they would wait for each other.
func TestService_DefaultPoolUnderLoad(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name              string
		sources           int
		workers, maxBatch int
		pooler            bool
	}{
		{name: "FiveConsumers", sources: 4},
		{name: "TwoConsumers", sources: 1},
		{name: "Webhook"},
		{name: "Batches", sources: 4, maxBatch: 10},
		{name: "EachAsksForAllWorkers", sources: 1, workers: 2},
		{name: "PgBouncer", sources: 1, pooler: true},
	}
	for _, tt := range services.Sample(tests, 3) {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b, each := setup(t), services.Size(20, 100)
			if tt.pooler {
				pooled, err := pgxpool.ParseConfig(b.db.PgBouncer(t))
				require.NoError(t, err)
				pooled.ConnConfig.DefaultQueryExecMode = pgx.QueryExecModeExec
				b.connect(t, func(config *pgxpool.Config) { config.ConnConfig = pooled.ConnConfig })
			}
			var handlers peak
			h := func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				defer handlers.enter()()
				if err := b.pool.Ping(ctx); err != nil {
					return err
				}
				return b.writeEvent(ctx, tx, msg)
			}
			want := numbered("hook", each)
			b.cfg.Consumers[0].Handler = h
			for _, name := range numbered("consumer", tt.sources) {
				c, queue := b.consumer(name, h), memory.NewQueue(name)
				for _, id := range numbered(name+"-", each) {
					require.NoError(t, queue.Publish(t.Context(), []*handler.Message{{ID: id}})[0])
					want = append(want, id)
				}
				c.Source = memory.NewSource(queue)
				b.cfg.Consumers = append(b.cfg.Consumers, c)
			}
			for i := range b.cfg.Consumers {
				b.cfg.Consumers[i].Config.Workers, b.cfg.Consumers[i].Config.MaxBatch = tt.workers, tt.maxBatch
			}
			r := b.start(t)

			var hooks errgroup.Group
			hooks.SetLimit(50)
			for _, id := range want[:each] {
				hooks.Go(func() error {
					_, err := r.Inbox(payments).Store(t.Context(), &handler.Message{ID: id})
					return err
				})
			}
			require.NoError(t, hooks.Wait())
			testkit.Await(t, "all events", func() bool { return len(b.broker.payloads()) >= len(want) })

			require.NoError(t, r.stop(t))
			require.ElementsMatch(t, want, b.broker.payloads())
			require.LessOrEqual(t, handlers.highest, defaultConns-2)
		})
	}
}

// peak finds the highest number of concurrent calls.
type peak struct {
	mu           sync.Mutex // guards the fields below
	now, highest int
}

func (p *peak) enter() (leave func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.now++
	p.highest = max(p.highest, p.now)
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.now--
	}
}

func TestService_SlowConsumerLeavesRoomForTheOthers(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var entered atomic.Int32
	slow := b.consumer("slow", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		entered.Add(1)
		return b.writeEventAtShutdown(ctx, tx, msg)
	})
	slow.Config.HandlerTimeout = time.Hour
	b.cfg.Consumers = append(b.cfg.Consumers, slow)
	r := b.start(t)
	var backlog []*handler.Message
	for i := range defaultConns {
		backlog = append(backlog, &handler.Message{ID: "slow" + strconv.Itoa(i)})
	}
	_, err := r.Inbox("slow").StoreAll(t.Context(), backlog)
	require.NoError(t, err)
	testkit.Await(t, "a slow handler", func() bool { return entered.Load() > 0 })

	r.store(t, "", "quick")

	testkit.Await(t, "the event", func() bool { return len(b.broker.payloads()) == 1 })
	require.NoError(t, r.Ready(t.Context()))
}

// A failed connect and an abandoned handler must both give their share of the pool back.
func TestService_LosesNoShareOfThePool(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, release := setup(t), make(chan struct{})
	defer close(release)
	var refuse atomic.Bool
	b.connect(t, func(config *pgxpool.Config) {
		config.PrepareConn = func(context.Context, *pgx.Conn) (bool, error) {
			if refuse.Load() {
				return true, errRefused
			}
			return true, nil
		}
	})
	leave := make(chan context.CancelFunc, 1)
	stuck := b.consumer("stuck", func(context.Context, pgx.Tx, *handler.Message) error {
		(<-leave)()
		<-release
		return nil
	})
	stuck.Config.WatchdogGrace = time.Millisecond
	b.cfg.Consumers = append(b.cfg.Consumers, stuck)
	r := b.start(t)
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()

	for _, id := range numbered("m", defaultConns) {
		impatient, cancel := context.WithCancel(ctx)
		leave <- cancel
		_, err := r.Inbox("stuck").Process(impatient, &handler.Message{ID: id})
		require.ErrorIs(t, err, context.Canceled)
		refuse.Store(true)
		_, err = r.Inbox(payments).Process(ctx, &handler.Message{ID: id})
		require.ErrorIs(t, err, inbox.ErrOutage)
		refuse.Store(false)
	}

	outcome, err := r.Inbox(payments).Process(ctx, &handler.Message{ID: "last"})
	require.NoError(t, err)
	require.Equal(t, handler.Processed, outcome)
}
