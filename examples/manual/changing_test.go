package manual

import (
	"context"
	"errors"
	"log/slog"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// Each topic reaches its handler, and an unknown one is not dropped. A dead letter from before
// the rename keeps the former topic, and its replay still finds the route.
func TestRoutesByTopic(t *testing.T) {
	t.Parallel()

	db := inboxtest.DatabaseOn(t, services.Postgres(t))
	var handled []string
	note := func(name string) handler.Func {
		return func(_ context.Context, _ pgx.Tx, msg *handler.Message) error {
			handled = append(handled, name+" "+msg.ID)
			return nil
		}
	}
	deploy := func(h handler.Func) *inbox.Inbox {
		in, err := inbox.New(db.Pool, "orders", h, inbox.Config{Logger: slog.New(slog.DiscardHandler)})
		require.NoError(t, err)
		return in
	}
	process := func(in *inbox.Inbox, id, topic string) handler.Outcome {
		outcome, err := in.Process(t.Context(), &handler.Message{ID: id, Origin: handler.Origin{Transport: "kafka", Topic: topic}})
		require.NoError(t, err)
		return outcome
	}
	before := deploy(func(context.Context, pgx.Tx, *handler.Message) error { return handler.Permanent(errors.New("a bug")) })
	require.Equal(t, handler.Dead, process(before, "1", "order-placed"))
	var letter int64
	require.NoError(t, db.Pool.QueryRow(t.Context(), `SELECT id FROM semel.dead_letters`).Scan(&letter))

	after := deploy(RoutesByTopic(note("placed"), note("refunded")))
	process(after, "2", "orders.placed")
	process(after, "3", "orders.refunded")
	require.Equal(t, handler.Dead, process(after, "4", "orders.viewed"))
	_, err := after.Replay(t.Context(), letter)

	require.NoError(t, err)
	require.Equal(t, []string{"placed 2", "refunded 3", "placed 1"}, handled)
}
