package manual

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/schema"
)

// unsteadyDestination counts the events that it confirms. While it is down, each attempt hangs until its timeout.
type unsteadyDestination struct {
	isDown    atomic.Bool
	confirmed atomic.Int64
	failed    atomic.Int64
}

func (d *unsteadyDestination) Publish(ctx context.Context, msgs []*handler.Message) []error {
	errs := make([]error, len(msgs))
	if !d.isDown.Load() {
		d.confirmed.Add(int64(len(msgs)))
		return errs
	}
	d.failed.Add(1)
	<-ctx.Done()
	for i := range errs {
		errs[i] = handler.BrokerDown(errors.New("no response"))
	}
	return errs
}

// One service publishes to two destinations, and each hangs in turn. Meanwhile the other gets all events, without a
// copy. After its outage, the first gets them too.
func TestTwoRelays(t *testing.T) {
	t.Parallel()

	pool, err := pgxpool.New(t.Context(), pgserver.New(t, "").URL()) // the sample has fixed schemas
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	for _, name := range []string{schema.Default, "partner"} {
		_, err := schema.Up(t.Context(), pool, name, 0)
		require.NoError(t, err)
	}
	db := stdlib.OpenDBFromPool(pool)
	t.Cleanup(func() { require.NoError(t, db.Close()) })
	broker, partner := &unsteadyDestination{}, &unsteadyDestination{}
	service, err := semel.New(pool, semel.Config{Relays: TwoRelays(broker, partner), Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- service.Run(ctx) }()
	defer func() {
		stop()
		require.NoError(t, <-ended)
	}()

	var written int64
	announce := func(events int) {
		tx, err := db.BeginTx(t.Context(), nil)
		require.NoError(t, err)
		for range events {
			written++
			require.NoError(t, AnnounceToBoth(t.Context(), tx, outbox.Event{AggregateType: "order", AggregateID: fmt.Sprint(written % 20), Type: "OrderPaid"}))
		}
		require.NoError(t, tx.Commit())
	}
	for _, turn := range []struct{ down, up *unsteadyDestination }{{partner, broker}, {broker, partner}} {
		before := written
		turn.down.isDown.Store(true)
		announce(1)
		testkit.Await(t, "an attempt hangs", func() bool { return turn.down.failed.Load() > 0 })

		announce(300)
		testkit.Await(t, "the other has all events", func() bool { return turn.up.confirmed.Load() == written })
		require.Equal(t, before, turn.down.confirmed.Load())

		turn.down.isDown.Store(false)
		testkit.Await(t, "the first has caught up", func() bool { return turn.down.confirmed.Load() == written })
		require.Equal(t, written, turn.up.confirmed.Load())
	}
}
