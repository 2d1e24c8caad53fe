package inboxkit

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testhook"
)

// Day is the unit of retentions.
const Day = 24 * time.Hour

// Old returns a message whose broker timestamp has the given age.
func Old(id string, age time.Duration) *handler.Message {
	msg := Message(id)
	msg.Origin.Time = time.Now().Add(-age)
	return msg
}

// InsertRecords writes n records of handled messages with the given age.
func (b *Bundle) InsertRecords(t *testing.T, consumer, prefix string, n int, age string) {
	t.Helper()
	b.Exec(t, `INSERT INTO processed_messages (consumer_id, message_id, message_text, outcome, processed_at)
		SELECT consumer_id($1), message_id($2 || n), $2 || n, 1, clock_timestamp() - $4::text::interval FROM generate_series(1, $3::int) AS n`, consumer, prefix, n, age)
}

// MakePurgeDue makes a purge due for the consumer shipping.
func (b *Bundle) MakePurgeDue(t *testing.T) {
	t.Helper()
	b.Exec(t, `INSERT INTO consumers (id, name, purging_at) VALUES (consumer_id('shipping'), 'shipping', clock_timestamp() - interval '7 h')
		ON CONFLICT (id) DO UPDATE SET purging_at = excluded.purging_at`)
}

// PassDays moves all records and dead letters so many days into the past.
func (b *Bundle) PassDays(t *testing.T, days int) {
	t.Helper()
	b.Exec(t, `UPDATE processed_messages SET processed_at = processed_at - make_interval(days => $1)`, days)
	b.Exec(t, `UPDATE dead_letters SET resolved_at = resolved_at - make_interval(days => $1)`, days)
}

// PurgeRecords purges with the default retention, and returns the number of remaining records.
func (b *Bundle) PurgeRecords(t *testing.T) int {
	t.Helper()
	_, err := dedup.NewStore(b.Schema).Purge(t.Context(), b.Pool, 14*Day, dedup.PurgeConfig{})
	require.NoError(t, err)
	return b.Count(t, `SELECT count(*) FROM processed_messages`)
}

// PurgeOnce runs one purge, whether it is due or not.
func PurgeOnce(ctx context.Context, in *inbox.Inbox) (int64, error) {
	return testhook.Of(in).PurgeOnce(ctx, func(int64, float64) {})
}
