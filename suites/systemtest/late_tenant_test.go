package systemtest_test

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/postgres/layout"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
	"github.com/semel-go/semel/transports/memory"
	"github.com/semel-go/semel/transports/rabbitmq"
)

// lateTenant is a service with two consumers, of which late has its own schema.
type lateTenant struct {
	// admin locks that schema, and pool is the service's.
	admin, pool *pgxpool.Pool
	firstSchema string
	late        semel.Consumer

	// retention is the time that a webhook provider of late needs.
	retention time.Duration
}

// requireWaits starts the service while the late schema is locked, and calls meanwhile before it ends the
// lock. The service must log the refusal, and keep running. It then calls remedy, which waits for the start.
func (l lateTenant) requireWaits(t *testing.T, refusal string, meanwhile func(), remedy func(*testkit.Log)) {
	t.Helper()
	lock, err := l.admin.Begin(t.Context())
	require.NoError(t, err)
	defer lock.Rollback(t.Context()) //nolint:errcheck // it has usually ended
	_, err = lock.Exec(t.Context(), `LOCK TABLE `+l.late.Config.Schema+`.schema_migrations`)
	require.NoError(t, err)
	cfg := l.pool.Config()
	cfg.ConnConfig.RuntimeParams["lock_timeout"] = "100ms"
	pool, err := pgxpool.NewWithConfig(t.Context(), cfg)
	require.NoError(t, err)
	defer pool.Close()
	log := &testkit.Log{}
	first := semel.Consumer{Name: "first", Handler: handler.Skip, Config: inbox.Config{Schema: l.firstSchema}}
	service, err := semel.New(pool, semel.Config{Logger: log.Logger(slog.LevelInfo), Consumers: []semel.Consumer{first, l.late}})
	require.NoError(t, err)
	control.AskRetention(service.Inbox(l.late.Name), l.retention)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- service.Run(ctx) }()
	testkit.Await(t, "the start", func() bool { return log.Has("the service started without that schema") })

	meanwhile()
	require.NoError(t, lock.Rollback(t.Context()))

	testkit.Await(t, "the refusal", func() bool {
		return log.Has("ERROR", "schema became available, but its setup is unsafe", refusal) || len(ended) > 0
	})
	if len(ended) == 0 {
		remedy(log)
	}
	cancel()
	require.NoError(t, <-ended)
}

// A service starts without a locked tenant, whose set-up then turns out to be unsafe. That tenant waits
// for the remedy, and the service goes on serving the others.
func TestLateTenant_RefusalEndsNoService(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	late := func(schemaName string, source handler.Source) semel.Consumer {
		return semel.Consumer{Name: "late", Source: source, Handler: inboxkit.Effect, Config: inbox.Config{Schema: schemaName}}
	}
	awaitStart := func(t *testing.T, log *testkit.Log) {
		t.Helper()
		testkit.Await(t, "the late start", func() bool { return log.Has("schema is now available") })
	}
	t.Run("Citus", func(t *testing.T) {
		t.Parallel()

		b := setupCitus(t)
		_, err := schema.Up(t.Context(), b.pool, "late", 0)
		require.NoError(t, err)
		b.exec(t, layout.CitusSetup(schema.Default))

		lateTenant{admin: b.pool, pool: b.pool, late: late("late", nil)}.requireWaits(t, missingSetup,
			func() { b.manage(t, distributed) },
			func(log *testkit.Log) {
				b.exec(t, layout.CitusSetup("late"))
				awaitStart(t, log)
			})
	})
	t.Run("Retention", func(t *testing.T) {
		t.Parallel()

		first, db := inboxkit.Setup(t), inboxkit.Setup(t)
		pool := db.AsApplication(t)
		role := pool.Config().ConnConfig.User
		var grants strings.Builder
		require.NoError(t, schema.Grants(&grants, first.Schema, schema.Application, role))
		db.Exec(t, grants.String()+`REVOKE UPDATE (provider_retention) ON consumers FROM `+role)

		lateTenant{admin: db.Pool, pool: pool, firstSchema: first.Schema, late: late(db.Schema, nil), retention: 32 * inboxkit.Day}.requireWaits(t,
			"semel migrate grants", func() {}, func(log *testkit.Log) {
				db.Exec(t, `GRANT UPDATE (provider_retention) ON consumers TO `+role)
				awaitStart(t, log)
			})
	})
	t.Run("RecordedOrdering", func(t *testing.T) {
		t.Parallel()

		first, db := inboxkit.Setup(t), inboxkit.Setup(t)
		record := func(ordering inbox.Ordering) {
			require.NoError(t, db.InboxOn(t, db.Pool, "late", inboxkit.Effect, inbox.Config{Ordering: ordering}).Ready(t.Context()))
		}
		record(inbox.Strict)
		pool := db.PoolWith(t, map[string]string{"default_transaction_isolation": "repeatable read"}) // cannot adopt Strict

		lateTenant{admin: db.Pool, pool: pool, firstSchema: first.Schema, late: late(db.Schema, nil)}.requireWaits(t,
			"READ COMMITTED", func() {}, func(log *testkit.Log) {
				record(inbox.BestEffort)
				awaitStart(t, log)
			})
	})
	t.Run("Isolation", func(t *testing.T) {
		t.Parallel()

		first, db := inboxkit.Setup(t), inboxkit.Setup(t)
		pool := db.PoolWith(t, map[string]string{"default_transaction_isolation": "repeatable read"})

		lateTenant{admin: db.Pool, pool: pool, firstSchema: first.Schema, late: late(db.Schema, memory.NewSource(memory.NewQueue("q")))}.requireWaits(t,
			"inbox.BestEffort", func() {}, func(*testkit.Log) {})
	})
	t.Run("Kafka", func(t *testing.T) {
		t.Parallel()

		g, first, db := setupGroup(t), inboxkit.Setup(t), inboxkit.Setup(t)
		g.send(t, time.Now().Add(-2*time.Hour))

		lateTenant{admin: db.Pool, pool: db.Pool, firstSchema: first.Schema, late: late(db.Schema, g.source())}.requireWaits(t,
			"kgo.ConsumeStartOffset", func() {}, func(*testkit.Log) {
				g.claim(t, "late")
				id := g.send(t, time.Now())
				testkit.Await(t, "the effect", func() bool { return db.Effects(t, id) == 1 })
			})
	})
	t.Run("RabbitMQ", func(t *testing.T) {
		t.Parallel()

		q, first, db := brokertest.NewQueue(t, brokertest.QueueConfig{}), inboxkit.Setup(t), inboxkit.Setup(t)
		name := q.Name + ".exclusive"
		source := rabbitmq.NewSource(rabbitmq.SourceConfig{URL: q.URL, Queue: name, Declare: func(ch *amqp.Channel) error {
			_, err := ch.QueueDeclare(name, false, false, true, false, nil)
			return err
		}})

		lateTenant{admin: db.Pool, pool: db.Pool, firstSchema: first.Schema, late: late(db.Schema, source)}.requireWaits(t,
			"it is exclusive", func() {}, func(*testkit.Log) {})
	})
}
