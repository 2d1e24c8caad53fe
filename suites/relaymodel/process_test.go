package relaymodel_test

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/outbox/replication"
)

// relayConfig has short times, so that a history takes seconds. On a slow machine, leases then
// also expire by themselves, which must break no promise.
func relayConfig(name string, s settings, logger *slog.Logger) outbox.RelayConfig {
	config := outbox.RelayConfig{
		Name:           name,
		Batch:          s.Batch,
		Window:         s.Window,
		Lease:          1500 * time.Millisecond,
		AttemptTimeout: 40 * time.Millisecond,
		RetryDelay:     5 * time.Millisecond,
		RetryMaxDelay:  20 * time.Millisecond,
		Poll:           400 * time.Millisecond, // A shorter one makes the replication engine sweep more often.
		Logger:         logger,

		// Run returns an error if its first checks time out.
		StatementTimeout: time.Minute,
	}
	if s.Replication {
		config.Engine = replication.Engine{}
	}
	if s.Delete {
		config.Done = outbox.Delete
	}
	return config
}

// process is a relay with a pool of its own. Only the test's goroutine uses it.
type process struct {
	t       *testing.T
	config  outbox.RelayConfig
	pool    *pgxpool.Pool
	network *network
	relay   *outbox.Relay

	// stop and thaw undo the last start and the last freeze. Further calls do nothing.
	stop, thaw func()
}

func startProcess(t *testing.T, url string, config outbox.RelayConfig, b *broker) *process {
	p := &process{t: t, config: config, network: &network{broker: b, Description: toTopic("orders")}, thaw: func() {}}
	poolConfig, err := pgxpool.ParseConfig(url + "&pool_max_conns=4")
	require.NoError(t, err)
	poolConfig.ConnConfig.Tracer = p.network.tracer()
	p.pool, err = pgxpool.NewWithConfig(t.Context(), poolConfig)
	require.NoError(t, err)
	t.Cleanup(p.pool.Close)
	p.start()
	return p
}

func (p *process) start() {
	relay, err := outbox.NewRelay(p.pool, p.network, p.config)
	require.NoError(p.t, err)
	ctx, cancel := context.WithCancel(p.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if err := relay.Run(ctx); err != nil {
			p.t.Errorf("%s: %s could not start: %v", promiseBroken, p.config.Name, err)
		}
	})
	p.relay = relay
	p.stop = func() {
		cancel()
		running.Wait()
	}
	p.t.Cleanup(p.stop)
}

func (p *process) freeze() {
	p.network.frozen.Lock()
	p.thaw = sync.OnceFunc(p.network.frozen.Unlock)
	p.t.Cleanup(p.thaw)
}

// network delays the traffic of one relay. It is its publisher, and provides the tracer of its pool.
// It is safe for concurrent use.
type network struct {
	*broker
	relayhint.Description

	frozen sync.RWMutex // frozen is locked while nothing may pass.
}

// travel takes the time of one direction of a round trip.
func (n *network) travel() {
	n.frozen.RLock()
	defer n.frozen.RUnlock()
	time.Sleep(rand.N(n.settings.Latency/2 + 1))
}

func (n *network) Publish(ctx context.Context, msgs []*handler.Message) []error {
	n.travel()
	return n.broker.Publish(ctx, msgs)
}

func (n *network) tracer() pgtest.Tracer {
	return pgtest.Tracer{
		BeforeQuery: func(pgtest.Statement) { n.travel() },
		AfterQuery:  func(pgtest.Statement) { n.travel() },
		BeforeBatch: func([]pgtest.Statement) { n.travel() },
		AfterBatch:  func(error) { n.travel() },
	}
}
