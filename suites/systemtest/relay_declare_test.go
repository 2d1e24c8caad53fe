package systemtest_test

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os/exec"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/release"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/rabbitmq"
)

// declareBundle is an outbox, and a fanout exchange that leads to a queue of the same name.
type declareBundle struct {
	db     *pgtest.DB
	queue  *brokertest.Queue
	log    testkit.Log
	events int
}

func setupDeclare(t *testing.T) *declareBundle {
	t.Helper()
	services.Slow(t)
	b := &declareBundle{db: pgtest.New(t), queue: brokertest.NewQueue(t, brokertest.QueueConfig{})}
	require.NoError(t, b.declare(amqp.ExchangeFanout)(b.queue.Channel))
	t.Cleanup(func() { b.deleteExchange(t) })
	return b
}

// declare returns a Declare for the exchange, with the given type.
func (b *declareBundle) declare(kind string) func(*amqp.Channel) error {
	return func(ch *amqp.Channel) error {
		if err := ch.ExchangeDeclare(b.queue.Name, kind, true, false, false, false, nil); err != nil {
			return err
		}
		return ch.QueueBind(b.queue.Name, "#", b.queue.Name, false, nil)
	}
}

func (b *declareBundle) deleteExchange(t *testing.T) {
	t.Helper()
	require.NoError(t, b.queue.Channel.ExchangeDelete(b.queue.Name, false, false))
}

func (b *declareBundle) publisher(config rabbitmq.PublisherConfig) *rabbitmq.Publisher {
	config.Exchange, config.Logger = b.queue.Name, b.log.Logger(slog.LevelInfo)
	if config.URL == "" {
		config.URL = b.queue.URL
	}
	return rabbitmq.NewPublisher(config)
}

func (b *declareBundle) service(t *testing.T, config rabbitmq.PublisherConfig) *semel.Service {
	t.Helper()
	service, err := semel.New(b.db.NewPool(t, 8), semel.Config{
		Logger: b.log.Logger(slog.LevelInfo),
		Relays: []semel.Relay{{Publisher: b.publisher(config), Config: outbox.RelayConfig{Schema: b.db.Schema}}},
	})
	require.NoError(t, err)
	return service
}

// requirePublished writes events of several aggregates, and waits until the queue has them.
func (b *declareBundle) requirePublished(t *testing.T) {
	t.Helper()
	for range 10 {
		b.events++
		require.NoError(t, pgx.BeginFunc(t.Context(), b.db.Pool, func(tx pgx.Tx) error {
			event := outbox.Event{AggregateType: "order", AggregateID: strconv.Itoa(b.events), Type: "Paid", Payload: []byte(`{}`)}
			return outbox.NewWriter(b.db.Schema).Write(t.Context(), tx, event)
		}))
	}
	testkit.Await(t, "the events in the queue", func() bool {
		waiting, err := b.queue.Waiting(t.Context())
		return err == nil && waiting >= b.events
	})
}

// issue returns the issue of the relay's broker, or nil.
func (b *declareBundle) issue(t *testing.T) *health.Concern {
	t.Helper()
	concerns := health.Summarize(health.NewStore(b.db.Schema).Read(t.Context(), b.db.Pool)).Concerns
	if i := slices.IndexFunc(concerns, func(c health.Concern) bool { return c.Kind == health.NoBroker }); i >= 0 {
		return &concerns[i]
	}
	return nil
}

// A relay declared an exchange that exists with another type. Its process became ready, and published nothing.
func TestRelayDeclare_ConflictRefusesTheStart(t *testing.T) {
	t.Parallel()

	t.Run("Service", func(t *testing.T) {
		t.Parallel()

		b := setupDeclare(t)

		err := awaitStart(t, b.service(t, rabbitmq.PublisherConfig{Declare: b.declare(amqp.ExchangeTopic)}))

		require.ErrorContains(t, err, "inequivalent arg 'type'")
		require.ErrorContains(t, err, "PublisherConfig.Declare")
	})
	t.Run("DeclareHidesTheCode", func(t *testing.T) {
		t.Parallel()

		b := setupDeclare(t)
		declare := func(ch *amqp.Channel) error {
			return fmt.Errorf("declare: %s", fmt.Sprint(b.declare(amqp.ExchangeTopic)(ch)))
		}

		require.ErrorContains(t, awaitStart(t, b.service(t, rabbitmq.PublisherConfig{Declare: declare})), "inequivalent arg 'type'")
	})
	t.Run("OneNodeIsDown", func(t *testing.T) {
		t.Parallel()

		b := setupDeclare(t)
		var dials atomic.Int64
		everySecond := func(ctx context.Context, network, address string) (net.Conn, error) {
			if dials.Add(1)%2 == 0 {
				return nil, net.ErrClosed
			}
			return new(net.Dialer).DialContext(ctx, network, address)
		}
		twoNodes := b.queue.URL + "," + b.queue.URL

		err := awaitStart(t, b.service(t, rabbitmq.PublisherConfig{URL: twoNodes, Dial: everySecond, Declare: b.declare(amqp.ExchangeTopic)}))

		require.ErrorContains(t, err, "inequivalent arg 'type'")
	})
	t.Run("RelayAlone", func(t *testing.T) {
		t.Parallel()

		b := setupDeclare(t)
		publisher := b.publisher(rabbitmq.PublisherConfig{Declare: b.declare(amqp.ExchangeTopic)})
		defer publisher.Close(t.Context()) //nolint:errcheck // it has sent nothing
		relay, err := outbox.NewRelay(b.db.NewPool(t, 4), publisher, outbox.RelayConfig{Schema: b.db.Schema, Logger: b.log.Logger(slog.LevelInfo)})
		require.NoError(t, err)
		ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
		defer cancel()

		require.ErrorContains(t, relay.Run(ctx), "inequivalent arg 'type'")
	})
}

// These services resemble one with a conflict, but their Declare is right or can still succeed. They start, and publish.
func TestRelayDeclare_LookAlikesStart(t *testing.T) {
	t.Parallel()

	t.Run("TwoReplicas", func(t *testing.T) {
		t.Parallel()

		b := setupDeclare(t)

		for range 2 {
			require.NoError(t, awaitStart(t, b.service(t, rabbitmq.PublisherConfig{Declare: b.declare(amqp.ExchangeFanout)})))
		}

		b.requirePublished(t)
	})
	t.Run("BindsTheQueueOfAnotherService", func(t *testing.T) {
		t.Parallel()

		b := setupDeclare(t)
		_, err := b.queue.Channel.QueueDelete(b.queue.Name, false, false, false)
		require.NoError(t, err)

		require.NoError(t, awaitStart(t, b.service(t, rabbitmq.PublisherConfig{Declare: b.declare(amqp.ExchangeFanout)})))

		require.NoError(t, b.queue.Declare(b.queue.Channel))
		b.requirePublished(t)
	})
	t.Run("OneNodeHasLeftItsCluster", func(t *testing.T) {
		t.Parallel()

		b := setupDeclare(t)
		var calls atomic.Int64
		declare := func(ch *amqp.Channel) error {
			if calls.Add(1) == 1 {
				return b.declare(amqp.ExchangeTopic)(ch)
			}
			return b.declare(amqp.ExchangeFanout)(ch)
		}

		require.NoError(t, awaitStart(t, b.service(t, rabbitmq.PublisherConfig{URL: b.queue.URL + "," + b.queue.URL, Declare: declare})))

		b.requirePublished(t)
	})
}

// The broker is unreachable at the start, and later refuses the relay's Declare. The service starts and stays ready,
// the conflict requires action, and the relay resumes after the repair.
func TestRelayDeclare_ConflictInARunningRelay(t *testing.T) {
	t.Parallel()

	for name, isSilent := range map[string]bool{"Down": false, "Silent": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setupDeclare(t)
			reachable := make(chan struct{})
			dial := func(ctx context.Context, network, address string) (net.Conn, error) {
				if isSilent {
					select {
					case <-reachable:
					case <-ctx.Done():
					}
				}
				select {
				case <-reachable:
					return new(net.Dialer).DialContext(ctx, network, address)
				default:
					return nil, net.ErrClosed
				}
			}
			service := b.service(t, rabbitmq.PublisherConfig{Dial: dial, ConnectTimeout: 10 * testkit.Timeout, Declare: b.declare(amqp.ExchangeTopic)})
			require.NoError(t, awaitStart(t, service))

			close(reachable)

			var issue *health.Concern
			testkit.Await(t, "the issue", func() bool {
				issue = b.issue(t)
				return issue != nil
			})
			require.Equal(t, health.NeedsPerson, issue.Severity)
			require.Contains(t, issue.Error, "inequivalent arg 'type'")
			require.Contains(t, fmt.Sprint(issue.Advice()), "Declare")
			require.NoError(t, service.Ready(t.Context()))

			b.deleteExchange(t)

			b.requirePublished(t)
			testkit.Await(t, "the end of the issue", func() bool { return b.issue(t) == nil })
		})
	}
}

// A service starts without a locked tenant, whose relay then meets a conflict. The service already serves its other
// tenant, so it keeps running, and the conflict requires action.
func TestRelayDeclare_ConflictOfALateTenant(t *testing.T) {
	t.Parallel()

	b, first := setupDeclare(t), pgtest.New(t)
	lock, err := b.db.Pool.Begin(t.Context())
	require.NoError(t, err)
	defer lock.Rollback(t.Context()) //nolint:errcheck // it has usually ended
	_, err = lock.Exec(t.Context(), `LOCK TABLE `+b.db.Schema+`.schema_migrations`)
	require.NoError(t, err)
	cfg := first.NewPool(t, 8).Config()
	cfg.ConnConfig.RuntimeParams["lock_timeout"] = "100ms"
	pool, err := pgxpool.NewWithConfig(t.Context(), cfg)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	service, err := semel.New(pool, semel.Config{
		Logger:    b.log.Logger(slog.LevelInfo),
		Consumers: []semel.Consumer{{Name: "first", Handler: handleNothing, Config: inbox.Config{Schema: first.Schema}}},
		Relays: []semel.Relay{{
			Publisher: b.publisher(rabbitmq.PublisherConfig{Declare: b.declare(amqp.ExchangeTopic)}),
			Config:    outbox.RelayConfig{Schema: b.db.Schema},
		}},
	})
	require.NoError(t, err)
	require.NoError(t, awaitStart(t, service))

	require.NoError(t, lock.Rollback(t.Context()))

	testkit.Await(t, "the issue", func() bool { return b.issue(t) != nil })
	require.NoError(t, service.Ready(t.Context()))
}

// A relay of the last release has declared its exchange. A new process with another type is refused and takes no
// event from it, and one with the same Declare starts.
func TestUpgrade_RelayDeclare(t *testing.T) {
	t.Parallel()

	binary := release.Last.Build(t, "testdata/declarer/main.go")
	b := setupDeclare(t)
	old := exec.CommandContext(t.Context(), binary, b.db.URL, b.db.Schema, b.queue.URL, b.queue.Name)
	require.NoError(t, old.Start())
	t.Cleanup(func() { _ = old.Wait() })
	b.requirePublished(t)

	require.ErrorContains(t, awaitStart(t, b.service(t, rabbitmq.PublisherConfig{Declare: b.declare(amqp.ExchangeTopic)})), "inequivalent arg 'type'")
	b.requirePublished(t)

	require.NoError(t, awaitStart(t, b.service(t, rabbitmq.PublisherConfig{Declare: b.declare(amqp.ExchangeFanout)})))
	b.requirePublished(t)
}
