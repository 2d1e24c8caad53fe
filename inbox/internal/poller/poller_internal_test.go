package poller

import (
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/inbox/internal/backlogs"
	"github.com/semel-go/semel/internal/postgres/primary"
	"github.com/semel-go/semel/internal/tables/stored"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
)

func TestMain(m *testing.M) { testkit.VerifyTestMain(m) }

func queueOn(db *pgtest.DB) *Queue {
	rows, pool := stored.New(db.Schema, time.Minute).Of(dedup.ConsumerID("shipping")), primary.Watch(db.Pool)
	return NewQueue(Config{
		DB: pool, Rows: rows, Backlogs: backlogs.NewTracker(backlogs.Config{Rows: rows, DB: pool}), Terms: defaultTerms(),
		Logger: slog.New(slog.DiscardHandler), MaxInFlightBytes: 1 << 20,
	})
}

// An operator has delayed a message beyond the longest duration. The poller polls as for an empty inbox.
func TestPoll_DueInThousandsOfYears(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	queue := queueOn(db)
	for _, until := range []string{"9999-12-31", "20000-01-01", "294276-12-31", "2500-01-01"} {
		_, err := db.Pool.Exec(t.Context(), `INSERT INTO inbox_messages (consumer_id, message_id, ready_at) VALUES ($1, gen_random_uuid(), $2::text::timestamptz)`, dedup.ConsumerID("shipping"), until)
		require.NoError(t, err)

		p := newPoller(queue)
		p.nextTimerCheck = time.Now().Add(time.Hour) // otherwise the next look at the timers decides

		due, ok := p.poll(t.Context(), 10)
		require.True(t, ok)
		require.Equal(t, idlePollDelay, due, until)
		_, err = db.Pool.Exec(t.Context(), `DELETE FROM inbox_messages`)
		require.NoError(t, err)
	}
}
