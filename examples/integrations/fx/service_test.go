package fx_test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"go.uber.org/fx"

	"github.com/semel-go/semel"
	withfx "github.com/semel-go/semel/examples/integrations/fx"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// start starts an application. As with fx's Run, the context of the start ends right after it.
func start(t *testing.T, pool *pgxpool.Pool, consumer semel.Consumer) (*fx.App, *semel.Service) {
	t.Helper()
	service, err := semel.New(pool, semel.Config{Consumers: []semel.Consumer{consumer}, Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	app := fx.New(fx.NopLogger, fx.Supply(service), withfx.RunService())
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	require.NoError(t, app.Start(ctx))
	return app, service
}

// The application stops while a handler is running. It waits for the commit, and allows the whole shutdown.
func TestRunService_Stop(t *testing.T) {
	t.Parallel()
	db := inboxtest.DatabaseOn(t, services.Postgres(t))
	running, finish := make(chan struct{}), make(chan struct{})
	app, service := start(t, db.Pool, semel.Consumer{Name: "billing", Handler: func(context.Context, pgx.Tx, *handler.Message) error {
		close(running)
		<-finish
		return nil
	}})
	testkit.Await(t, "a ready service", func() bool { return service.Ready(t.Context()) == nil })
	_, err := service.Inbox("billing").Store(t.Context(), &handler.Message{ID: "1"})
	require.NoError(t, err)
	<-running

	stopped := make(chan error, 1)
	go func() { stopped <- app.Stop(t.Context()) }()
	testkit.Await(t, "the shutdown", func() bool { return service.Ready(t.Context()) != nil })
	require.Empty(t, stopped)
	close(finish)

	require.NoError(t, <-stopped)
	require.EqualValues(t, 1, service.Inbox("billing").Stats().Processed)
	require.Greater(t, app.StopTimeout(), 25*time.Second)
}

// A service that fails ends the application, which would otherwise run on without its consumers.
func TestRunService_Failure(t *testing.T) {
	t.Parallel()
	db := inboxtest.DatabaseOn(t, services.Postgres(t))

	app, _ := start(t, db.Pool, semel.Consumer{Name: "billing", Handler: handler.Skip, Config: inbox.Config{Schema: "missing"}})

	select {
	case signal := <-app.Wait():
		require.Equal(t, 1, signal.ExitCode)
	case <-time.After(time.Minute):
		t.Fatal("the application is still running")
	}
	require.ErrorContains(t, app.Stop(t.Context()), "missing")
}
