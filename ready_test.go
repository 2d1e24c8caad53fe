package semel_test

import (
	"context"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestReady_OnlyBetweenStartAndShutdown(t *testing.T) {
	t.Parallel()

	b := setup(t)
	service := b.newService(t)
	require.ErrorContains(t, service.Ready(t.Context()), "has not started")
	r := run(t, service)
	r.awaitReady(t)

	r.cancel()

	require.ErrorContains(t, service.Ready(t.Context()), "is shutting down")
	require.Equal(t, http.StatusServiceUnavailable, status(service.ServeReady))
	require.Equal(t, http.StatusOK, status(service.ServeLive))
}

func TestReady_DuringAnOutage(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct{ name, parts, fault string }{
		{name: "Cut", fault: "cut"},
		{name: "ReadOnlyRelay", parts: "relay", fault: "read-only"},
		{name: "ReadOnlyConsumer", parts: "consumer", fault: "read-only"},
		{name: "CutRelay", parts: "relay", fault: "cut"},
		{name: "Silent", fault: "silent"},
	}
	for _, tt := range services.Sample(tests, 3) {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			proxy := b.throughProxy(t)
			var readOnly atomic.Bool
			b.connect(t, func(config *pgxpool.Config) {
				config.BeforeConnect = func(_ context.Context, conn *pgx.ConnConfig) error {
					if readOnly.Load() {
						conn.RuntimeParams["default_transaction_read_only"] = "on"
					}
					return nil
				}
			})
			switch tt.parts {
			case "relay":
				b.cfg.Consumers = nil
			case "consumer":
				b.cfg.Relays = nil
			}
			r := b.start(t)
			logged := len(b.log.Lines("service is not ready")) // A loaded machine can delay a probe.

			switch tt.fault {
			case "cut":
				proxy.Refuse(true)
				proxy.Cut()
			case "read-only":
				readOnly.Store(true)
				b.pool.Reset()
			case "silent":
				proxy.Pause()
			}
			for range 3 {
				require.Equal(t, http.StatusServiceUnavailable, status(r.ServeReady))
				require.Equal(t, http.StatusOK, status(r.ServeLive))
			}
			require.Len(t, b.log.Lines("service is not ready"), logged+1)

			readOnly.Store(false)
			proxy.Refuse(false)
			proxy.Resume()
			r.awaitReady(t)
			require.True(t, b.log.Has("service is ready again"))
			if tt.parts == "" {
				r.store(t, "", "after")
				require.NoError(t, r.stop(t))
				require.Equal(t, []string{"after"}, b.broker.payloads())
			}
		})
	}
}

// All processes share an inbox. If a full one made them unready, it would take all their routes offline.
func TestReady_IgnoresAFullInboxAndTheBroker(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var refusals atomic.Int32
	b.broker.answer = func(context.Context, string) error {
		if b.isShuttingDown() {
			return nil
		}
		refusals.Add(1)
		return handler.Unavailable(errRefused)
	}
	b.cfg.Consumers[0].Config.MaxStored = 1
	b.cfg.Consumers[0].Handler = handler.Mux(map[string]handler.Func{"now": b.writeEvent}, b.writeEventAtShutdown)
	full := b.newService(t).Inbox(payments)
	_, err := full.Store(t.Context(), &handler.Message{ID: "stored"})
	require.NoError(t, err)
	r := b.start(t)
	_, err = r.Inbox(payments).Store(t.Context(), &handler.Message{ID: "too many"})
	require.ErrorIs(t, err, inbox.ErrFull)
	_, err = r.Inbox(payments).Process(t.Context(), &handler.Message{ID: "event", Type: "now"})
	require.NoError(t, err)
	testkit.Await(t, "a refused event", func() bool { return refusals.Load() > 0 })

	require.NoError(t, r.Ready(t.Context()))
}

// The program's own queries hold the whole pool. All processes of a service are busy at the
// same time, so unready ones would take it offline.
func TestReady_WithABusyPool(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.cfg.Consumers[0].Config.StatementTimeout, b.cfg.Relays[0].Config.StatementTimeout = time.Hour, time.Hour
	proxy := b.throughProxy(t)
	r := b.start(t)
	defer b.holdPool(t)()

	r.awaitReady(t)

	proxy.Refuse(true)
	defer proxy.Refuse(false)
	testkit.Await(t, "an unready service", func() bool { return status(r.ServeReady) == http.StatusServiceUnavailable })
}

// The server had reached max_connections, and the pool was busy for a moment.
// The refusal of the temporary connection made a working service unready.
func TestReady_WithABusyPoolAndAFullServer(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.cfg.Consumers[0].Config.StatementTimeout, b.cfg.Relays[0].Config.StatementTimeout = time.Hour, time.Hour
	var full atomic.Bool
	b.connect(t, func(config *pgxpool.Config) {
		config.BeforeConnect = func(_ context.Context, conn *pgx.ConnConfig) error {
			if full.Load() {
				conn.TLSConfig, conn.Fallbacks = nil, nil
				conn.DialFunc = func(context.Context, string, string) (net.Conn, error) { return refusingServer("53300"), nil }
			}
			return nil
		}
	})
	r := b.start(t)
	defer b.holdPool(t)()

	full.Store(true)
	defer full.Store(false)

	r.awaitReady(t)
}

// The server answers reads, so only the last check knows that it refuses the consumer's writes.
func TestReady_BusyPoolHidesNoFailure(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.cfg.Relays, b.cfg.Consumers[0].Config.StatementTimeout = nil, time.Hour
	r := b.start(t)
	_, err := b.db.Pool.Exec(t.Context(), `ALTER TABLE inbox_messages RENAME TO elsewhere`)
	require.NoError(t, err)
	_, err = r.Inbox(payments).Store(t.Context(), &handler.Message{ID: "refused"})
	require.ErrorIs(t, err, inbox.ErrOutage)
	testkit.Await(t, "a failed check", func() bool { return r.Ready(t.Context()) != nil })
	release := b.holdPool(t)

	got := status(r.ServeReady)

	release()
	_, err = b.db.Pool.Exec(t.Context(), `ALTER TABLE elsewhere RENAME TO inbox_messages`)
	require.NoError(t, err)
	require.Equal(t, http.StatusServiceUnavailable, got)
}

// holdPool acquires all connections of the service's pool.
func (b *testBundle) holdPool(t *testing.T) (release func()) {
	t.Helper()
	var held []*pgxpool.Conn
	for range defaultConns {
		conn, err := b.pool.Acquire(t.Context())
		require.NoError(t, err)
		held = append(held, conn)
	}
	return func() {
		for _, conn := range held {
			conn.Release()
		}
	}
}
