package semel_test

import (
	"context"
	"net"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

func (b *testBundle) dropTables(t *testing.T) {
	t.Helper()
	_, err := schema.Down(t.Context(), b.db.Pool, b.db.Schema, 0)
	require.NoError(t, err)
}

// The process starts on an empty database that it cannot reach. It must neither exit nor
// accept a webhook, and must do all its work once the database answers.
func TestStart_DuringAnOutage(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.dropTables(t)
	b.cfg.Migrate = true
	proxy, s := b.throughProxy(t), b.addSite()
	proxy.Refuse(true)
	service := b.newService(t)
	s.route(t, service)
	var taskSawTables atomic.Bool
	r := run(t, service, func(ctx context.Context) error {
		err := schema.Check(ctx, b.db.Pool, b.db.Schema)
		taskSawTables.Store(err == nil)
		return err
	})
	testkit.Await(t, "the log", func() bool { return b.log.Has("service is waiting for the database") })

	require.Equal(t, http.StatusServiceUnavailable, s.get(t, "/ready"))
	require.Equal(t, http.StatusOK, s.get(t, "/live"))
	require.Equal(t, http.StatusServiceUnavailable, s.post(t, "early"))

	proxy.Refuse(false)
	r.awaitReady(t)
	require.Equal(t, http.StatusOK, s.post(t, "early"))
	testkit.Await(t, "the task", taskSawTables.Load)
	require.NoError(t, r.stop(t))
	require.Len(t, b.broker.payloads(), 1)
}

// The database answers, but the migration waits for a lock.
func TestStart_WebhookBeforeTheMigrationIsRefused(t *testing.T) {
	t.Parallel()

	b := setup(t)
	_, err := schema.Down(t.Context(), b.db.Pool, b.db.Schema, schema.Version-1)
	require.NoError(t, err)
	b.cfg.Migrate = true
	b.connect(t, func(config *pgxpool.Config) { config.ConnConfig.RuntimeParams["lock_timeout"] = "1h" })
	tx, err := b.db.Pool.Begin(t.Context())
	require.NoError(t, err)
	defer tx.Rollback(t.Context()) //nolint:errcheck // for a failed test
	_, err = tx.Exec(t.Context(), "LOCK TABLE schema_migrations IN SHARE MODE")
	require.NoError(t, err)
	s := b.addSite()
	service := b.newService(t)
	s.route(t, service)
	r := run(t, service)

	require.Equal(t, http.StatusServiceUnavailable, s.post(t, "early"))
	require.Equal(t, http.StatusServiceUnavailable, s.get(t, "/ready"))

	require.NoError(t, tx.Rollback(t.Context()))
	r.awaitReady(t)
	require.Equal(t, http.StatusOK, s.post(t, "early"))
	require.NoError(t, r.stop(t))
	require.Len(t, b.broker.payloads(), 1)
}

func TestStart_ShutdownDuringAnOutageIsClean(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.throughProxy(t).Refuse(true)
	r := run(t, b.newService(t))
	testkit.Await(t, "the log", func() bool { return b.log.Has("service is waiting for the database") })

	require.NoError(t, r.stop(t))
	require.Equal(t, 1, b.broker.closed())
}

func TestStart_MissingTablesEndIt(t *testing.T) {
	t.Parallel()

	for _, part := range []string{"Consumer", "Relay"} {
		t.Run(part, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.cfg.Consumers[0].Config.Schema, b.cfg.Relays[0].Config.Schema = "never_migrated", "never_migrated"
			if part == "Consumer" {
				b.cfg.Relays = nil
			} else {
				b.cfg.Consumers = nil
			}
			var taskRan atomic.Bool

			err := run(t, b.newService(t), func(context.Context) error { taskRan.Store(true); return nil }).wait(t)

			require.ErrorIs(t, err, schema.ErrOutdated)
			require.False(t, taskRan.Load())
		})
	}
}

func TestStart_MissingDatabaseEndsIt(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.connect(t, func(config *pgxpool.Config) { config.ConnConfig.Database = "semel_never_created" })

	err := run(t, b.newService(t)).wait(t)

	require.ErrorContains(t, err, `database "semel_never_created" does not exist`)
}

// All these refusals fail the connect. Only those that an operator must repair end Run.
func TestStart_RefusalOfTheServerDecides(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name, code string
		waits      bool
	}{
		{name: "WrongPassword", code: "28P01"},
		{name: "UnknownRole", code: "28000"},
		{name: "NoConnectPrivilege", code: "42501"},
		{name: "StartingUp", code: "57P03", waits: true},
		{name: "TooManyConnections", code: "53300", waits: true},
		{name: "ConnectionsDisallowed", code: "55000", waits: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.connect(t, func(config *pgxpool.Config) {
				config.ConnConfig.Password, config.ConnConfig.TLSConfig, config.ConnConfig.Fallbacks = "hunter2", nil, nil
				config.ConnConfig.DialFunc = func(context.Context, string, string) (net.Conn, error) { return refusingServer(tt.code), nil }
			})
			r := run(t, b.newService(t))

			if tt.waits {
				testkit.Await(t, "the log", func() bool { return b.log.Has("service is waiting for the database", tt.code) })
				require.NoError(t, r.stop(t))
				return
			}
			err := r.wait(t)
			require.Equal(t, tt.code, sqlstate.Of(err))
			require.NotContains(t, err.Error(), "hunter2")
		})
	}
}

// refusingServer returns a connection to a server that answers the startup message with an error.
func refusingServer(code string) net.Conn {
	client, server := net.Pipe()
	go func() {
		defer server.Close() //nolint:errcheck // a pipe
		backend := pgproto3.NewBackend(server, server)
		if _, err := backend.ReceiveStartupMessage(); err == nil {
			backend.Send(&pgproto3.ErrorResponse{Severity: "FATAL", Code: code, Message: "refused"})
			_ = backend.Flush()
		}
	}()
	return client
}
