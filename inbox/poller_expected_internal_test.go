package inbox

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/pgtest"
)

// A message of StoreTx waited for the regular poll, half a second on average.
func TestStoreTx_WakesTheWorker(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	in, err := New(db.Pool, "shipping", func(context.Context, pgx.Tx, *handler.Message) error { return nil }, Config{Schema: db.Schema})
	require.NoError(t, err)

	for range 2 {
		require.NoError(t, pgx.BeginFunc(t.Context(), db.Pool, func(tx pgx.Tx) error {
			_, err := in.StoreTx(t.Context(), tx, &handler.Message{ID: "evt_1"})
			return err
		}))
	}

	require.Len(t, in.poller.rowReady, 1)
	require.Equal(t, 1, in.poller.expected.count, "a duplicate adds no row")
}

// A transaction that rolls back costs a few reads. One that commits costs none after its row is taken.
func TestStoreTx_PollsUntilTheCommit(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		p := defaultWorker()
		p.nextTimers = time.Now().Add(time.Hour)
		p.in.poller.expected.add()
		for _, want := range []int64{10, 10, 20, 40, 80, 160, 320, 640, 1000, 1000} {
			delay := p.delayAfter(0, 16, time.Hour)
			require.Equal(t, want, delay.Milliseconds())
			time.Sleep(delay)
		}

		p.in.poller.expected.add()
		require.Equal(t, idlePollDelay, p.delayAfter(1, 16, time.Hour))
	})
}
