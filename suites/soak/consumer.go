package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/kafka"
	"github.com/semel-go/semel/transports/rabbitmq"
)

// connections is the pool size. All stay open, so that a higher count reveals a
// leak.
const connections = 6

// A freeze of 15 seconds exceeds all these timeouts. The server then ends the
// process's transactions, and the brokers disconnect it.
const (
	handlerTimeout = 10 * time.Second
	watchdogGrace  = 3 * time.Second
	sessionTimeout = 10 * time.Second
	heartbeat      = 5 * time.Second
)

// consumer is one subscriber on one broker.
type consumer struct {
	target target
	pool   *pgxpool.Pool
	dialer *dialer
	mutant string

	inbox *inbox.Inbox

	// settled and duplicates are the totals of the inboxes that restarts have replaced.
	settled, duplicates int64

	mu         sync.Mutex // guards failedOnce
	failedOnce map[int]bool
}

func newConsumer(p target, s setup) (*consumer, error) {
	config, err := pgxpool.ParseConfig(os.Getenv(services.PostgresVariable))
	if err != nil {
		return nil, fmt.Errorf("read %s: not a connection string", services.PostgresVariable) // err may quote a password
	}
	config.MaxConns, config.MinConns = connections, connections
	config.HealthCheckPeriod = 2 * time.Second
	config.ConnConfig.RuntimeParams["search_path"] = p.Name
	config.ConnConfig.RuntimeParams["application_name"] = p.Name + s.Application
	pool, err := pgxpool.NewWithConfig(context.Background(), config)
	if err != nil {
		return nil, fmt.Errorf("make a pool for %s: %w", p.Broker, err)
	}
	return &consumer{target: p, pool: pool, dialer: newDialer(), mutant: s.Mutant}, nil
}

// renew makes a new inbox, as a restarted process would.
func (c *consumer) renew() (*inbox.Inbox, error) {
	c.settled, c.duplicates = c.counts()
	c.mu.Lock()
	c.failedOnce = map[int]bool{}
	c.mu.Unlock()
	in, err := inbox.New(c.pool, c.target.Name, handler.JSON(c.handle), inbox.Config{
		Schema: c.target.Name, Ordering: inbox.BestEffort, HandlerTimeout: handlerTimeout, WatchdogGrace: watchdogGrace,
	})
	c.inbox = in
	return in, err
}

func (c *consumer) source() handler.Source {
	if c.target.Broker == onKafka {
		return brokertest.SharedTopic(c.target.Name).Source(kafka.SourceConfig{}, kgo.Dialer(c.dialer.dial), kgo.SessionTimeout(sessionTimeout))
	}
	// The order is counted, and a source that shares its queue promises none after a pause.
	config := rabbitmq.SourceConfig{Exclusive: true, Dial: c.dialer.dial, AMQP: amqp.Config{Heartbeat: heartbeat}}
	return brokertest.SharedQueue(c.target.Name).Source(config)
}

// counts are the messages settled since the start of the process.
func (c *consumer) counts() (settled, duplicates int64) {
	if c.inbox == nil {
		return 0, 0
	}
	s := c.inbox.Stats()
	return c.settled + s.Processed + s.Duplicates + s.Mismatches + s.Dead, c.duplicates + s.Duplicates
}

func (c *consumer) close() { c.pool.Close() }

var (
	errFailsOnce = errors.New("this message fails once")
	errPoison    = errors.New("this message fails every time")
)

// handle writes a countable effect, then sleeps or fails as the payload
// specifies.
func (c *consumer) handle(ctx context.Context, tx pgx.Tx, w work, msg *handler.Message) error {
	c.leak(w.N)
	if _, err := tx.Exec(ctx, `INSERT INTO effects (message, n) VALUES ($1, $2)`, msg.ID, w.N); err != nil {
		return err
	}
	if w.Sleep > 0 {
		if _, err := tx.Exec(ctx, `SELECT pg_sleep($1)`, float64(w.Sleep)/1000); err != nil {
			return err
		}
	}
	if w.Poison { // fail after writing, to test the rollback
		return handler.Permanent(errPoison)
	}
	if w.Trip && c.failOnce(w.N) {
		return errFailsOnce
	}
	return nil
}

// failOnce returns true the first time for a message. The second call deletes
// the entry, so that the map does not grow.
func (c *consumer) failOnce(n int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.failedOnce[n] {
		delete(c.failedOnce, n)
		return false
	}
	c.failedOnce[n] = true
	return true
}
