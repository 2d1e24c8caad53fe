package manual_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/examples/manual"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/transports/memory"
)

// Of two messages from memory, one fails permanently. Only that one is listed.
func TestPrintLetters(t *testing.T) {
	t.Parallel()

	db := inboxtest.Database(t)
	refuseSecond := func(_ context.Context, _ pgx.Tx, msg *handler.Message) error {
		if msg.ID == "evt_2" {
			return handler.Permanent(errors.New("no such warehouse"))
		}
		return nil
	}
	require.NoError(t, runOn(t.Context(), db.Pool, semel.Consumer{Name: "shipping", Handler: refuseSecond},
		&handler.Message{ID: "evt_1"}, &handler.Message{ID: "evt_2"}))

	var out strings.Builder
	require.NoError(t, manual.PrintLetters(t.Context(), &out, db.Pool, "shipping"))

	require.Equal(t, "1 \"evt_2\" permanent\n", out.String())
}

// The provider is down for three calls. The gate opens, and the message waits for the recovery.
func TestReservations(t *testing.T) {
	t.Parallel()

	db := inboxtest.Database(t, `CREATE TABLE reservations (id text, sku text)`)
	var sent atomic.Int32
	consumer, err := manual.Reservations(db.Pool, nil, func(context.Context, string, string, int) (string, error) {
		if sent.Add(1) <= 3 {
			return "", calls.NotSent(errors.New("connection refused"))
		}
		return "r1", nil
	})
	require.NoError(t, err)

	require.NoError(t, runOn(t.Context(), db.Pool, consumer,
		&handler.Message{ID: "evt_1", Payload: []byte(`{"sku": "tea", "count": 2}`)}))

	var id string
	require.NoError(t, db.Pool.QueryRow(t.Context(), `SELECT id FROM reservations`).Scan(&id))
	require.Equal(t, "r1", id)
	gate := consumer.Config.Gates[0].Stats()
	require.EqualValues(t, 1, gate.Opened)
	require.Equal(t, breaker.Closed, gate.State)
}

// runOn runs a consumer until it has acknowledged all msgs.
func runOn(ctx context.Context, pool *pgxpool.Pool, consumer semel.Consumer, msgs ...*handler.Message) error {
	queue := memory.NewQueue("payments")
	if err := errors.Join(queue.Publish(ctx, msgs)...); err != nil {
		return err
	}
	consumer.Source = memory.NewSource(queue)
	service, err := semel.New(pool, semel.Config{Consumers: []semel.Consumer{consumer}})
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		_ = queue.Wait(ctx) // until all are acknowledged, or ctx ends
		stop()
	}()
	return service.Run(ctx)
}
