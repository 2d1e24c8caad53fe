package clusters_test

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/commitlog"
	"github.com/semel-go/semel/internal/testhook"
	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/outbox/replication"
	"github.com/semel-go/semel/schema"
)

const consumerName = "balances"

// process is a running consumer or relay. It has a pool of its own, as a real process has.
type process struct {
	// stop shuts the process down, and waits for that.
	stop func()

	// ended is closed when Run has returned err.
	ended chan struct{}
	err   error
}

func (h *harness) spawn(run func(context.Context) error) *process {
	ctx, cancel := context.WithCancel(context.Background())
	p := &process{ended: make(chan struct{})}
	go func() {
		defer close(p.ended)
		p.err = run(ctx)
	}()
	p.stop = sync.OnceFunc(func() {
		cancel()
		<-p.ended
		delete(h.running, p)
	})
	h.running[p] = true
	h.t.Cleanup(p.stop)
	return p
}

type consumer struct {
	*process
	inbox *inbox.Inbox
}

// startConsumer starts a consumer that remembers nothing of earlier ones.
func (h *harness) startConsumer() *consumer {
	h.t.Helper()
	return h.startConsumerOn(h.consumerDB, h.setup.transport)
}

func (h *harness) startConsumerOn(d *database, from transport) *consumer {
	h.t.Helper()
	pool := connect(h.t, d.urls[applicationRole])
	log := h.log.Logger(slog.LevelInfo).With(slog.String("process", fmt.Sprint("consumer-", len(h.consumers))))
	config := inbox.Config{Ordering: inbox.Strict, MaxBatch: h.setup.maxBatch, Logger: log}
	if h.setup.shortTimeouts {
		config.HandlerTimeout, config.StatementTimeout, config.DrainTimeout = 2*time.Second, 2*time.Second, time.Second
		config.OutageMaxDelay, config.Lease = time.Second, 10*time.Second
	}
	if h.setup.unordered {
		config.Ordering = inbox.BestEffort
	}
	if h.provider != nil {
		config.Prepare = h.provider.prepare(h.t, pool, log)
	}
	if h.setup.configure != nil {
		h.setup.configure(&config)
	}
	in, err := inbox.New(pool, consumerName, handler.JSON(apply), config)
	require.NoError(h.t, err)
	if h.setup.copies {
		testhook.Of(in).ExpectDuplicates()
	}
	c := &consumer{inbox: in, process: h.spawn(func(ctx context.Context) error {
		defer pool.Close()
		return from.consume(ctx, in, log)
	})}
	h.consumers = append(h.consumers, c)
	return c
}

// apply is the handler. Its table has no key that could hide a second effect.
func apply(ctx context.Context, tx pgx.Tx, event changed, _ *handler.Message) error {
	_, err := tx.Exec(ctx, `INSERT INTO effects (change) VALUES ($1)`, event.Change)
	return err
}

func (h *harness) startConsumers() {
	h.t.Helper()
	for range h.setup.processes {
		h.startConsumer()
	}
}

func (h *harness) stopConsumers() {
	for _, c := range h.consumers {
		c.stop()
	}
}

type relay struct {
	*process
	relay *outbox.Relay
}

func (h *harness) startRelay() {
	h.t.Helper()
	pool := connect(h.t, h.producerDB.urls[relayRole])
	name := fmt.Sprint("relay-", len(h.relays))
	log := h.log.Logger(slog.LevelInfo).With(slog.String("process", name))
	config := outbox.RelayConfig{Name: name, AttemptTimeout: h.setup.attemptTimeout, Logger: log}
	if h.setup.followsLog {
		config.Engine = replication.Engine{}
	}
	publisher := h.setup.transport.publisher(h.t, log)
	if h.setup.copies {
		publisher = &copying{Publisher: publisher}
	}
	created, err := outbox.NewRelay(pool, publisher, config)
	require.NoError(h.t, err)
	h.relays = append(h.relays, &relay{relay: created, process: h.spawn(func(ctx context.Context) error {
		defer pool.Close()
		return created.Run(ctx)
	})})
}

// published returns the number of events that the relay has sent and marked.
func (r *relay) published() int64 { return r.relay.Stats().Kinds["account"].Sent }

// createPublication does for a relay on the log what its ordinary role may not do.
func createPublication(t *testing.T, d *database) {
	t.Helper()
	columns := " (id, aggregatetype, aggregateid)"
	if pgserver.Query[bool](t, d.primary(), `SELECT current_setting('server_version_num')::int < 150000`) {
		columns = ""
	}
	d.primary().Exec(t, `CREATE PUBLICATION `+commitlog.Publication(schema.Default)+` FOR TABLE semel.outbox`+columns+
		` WITH (publish = 'insert', publish_via_partition_root = true)`)
}
