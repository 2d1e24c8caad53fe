package outbox_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

// No role may set the slot's start time, as on a managed server. The reader's
// connection then proves since when the slot exists.
func TestMarkPublished_WithoutASuperuser(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupSlot(t)
	marker := b.asRole(t, schema.Relay)
	mark := func(cfg outboxstore.MarkConfig, during func()) (outboxstore.MarkResult, error) {
		return outboxstore.New("").MarkPublished(t.Context(), &slotWatcher{pool: marker, during: during}, b.db.Name, cfg)
	}
	sinceConnect := outboxstore.MarkConfig{SinceConnect: true}
	_, err := marker.Exec(t.Context(), documentedStart(t, b.db.Name))
	require.ErrorContains(t, err, "42501")
	b.write(t, order("old", 1))
	reader := b.db.Connect(t)
	b.write(t, order("1", 1))

	_, err = mark(sinceConnect, func() {})
	require.ErrorContains(t, err, "GRANT pg_read_all_stats")
	b.exec(t, `GRANT pg_read_all_stats TO `+marker.Config().ConnConfig.User)
	_, err = mark(outboxstore.MarkConfig{}, func() {})
	require.ErrorContains(t, err, "without a superuser")

	result, err := mark(sinceConnect, func() { reader.Confirm(t) })
	require.NoError(t, err)
	require.Equal(t, outboxstore.MarkResult{Marked: 1, Older: 1}, result)

	// The slot may have been replaced between two connections.
	b.write(t, order("2", 1))
	_, err = mark(sinceConnect, func() {
		reader.Close(t)
		b.db.Connect(t).Confirm(t)
	})
	require.ErrorContains(t, err, "changed during the wait")
	require.Equal(t, "1", b.markedIDs(t))
}
