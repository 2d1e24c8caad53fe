package semel_test

import (
	"context"
	"net/http"
	"sync/atomic"
	"testing"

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
