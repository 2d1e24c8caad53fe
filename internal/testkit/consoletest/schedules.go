package consoletest

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/pgtest"
)

// NewSchedules runs two consumers whose next runs are due in a day. Each run of "fees" becomes a dead
// letter, and each run of "payouts" succeeds.
func NewSchedules(t *testing.T) *Service {
	t.Helper()
	s := &Service{DB: pgtest.New(t)}
	cfg := inbox.Config{Schema: s.Schema}
	daily := func(after time.Time) time.Time { return after.Add(24 * time.Hour) }
	service, err := semel.New(s.NewPool(t, 8), semel.Config{
		Logger: slog.New(slog.DiscardHandler),
		Consumers: []semel.Consumer{
			{Name: "fees", Config: cfg, Schedule: daily, Handler: func(context.Context, pgx.Tx, *handler.Message) error {
				return handler.Permanent(errors.New("the price list is missing"))
			}},
			{Name: "payouts", Config: cfg, Schedule: daily, Handler: func(context.Context, pgx.Tx, *handler.Message) error { return nil }},
		},
	})
	require.NoError(t, err)
	ended := make(chan error, 1)
	go func() { ended <- service.Run(t.Context()) }()
	t.Cleanup(func() { require.NoError(t, <-ended) })
	s.Await(t, 2, `SELECT count(*) FROM timers`)
	return s
}
