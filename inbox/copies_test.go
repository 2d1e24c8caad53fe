package inbox_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// Two copies of a suspect waited for each other after an outage: one had the id, the
// other the right to run alone.
func TestCopies_OfASuspectInAnOutage(t *testing.T) {
	t.Parallel()

	b, p, source := setup(t), inboxkit.NewProvider(breaker.Config{}), newScripted()
	b.Exec(t, `INSERT INTO attempt_journal (consumer_id, message_id) VALUES (consumer_id('shipping'), message_id('evt_1'))`)
	p.GoesDown()
	in := b.Inbox(t, p.Handle, inbox.Config{Held: inbox.HeldInMemory})
	r := start(t, in, source)
	t.Cleanup(func() { require.NoError(t, <-r.Done) })
	for range 2 {
		msg := message("evt_1")
		msg.Origin.Redelivered = true
		require.NoError(t, r.Sink.Deliver(t.Context(), source.Delivery(msg, nil)))
	}
	require.Eventually(t, func() bool { return in.Stats().Waiting == 2 }, deadline, tick)

	p.Down.Store(false)

	require.Eventually(t, func() bool { return in.Stats().Duplicates == 1 }, deadline, tick)
	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM effects`))
}

// A delivery waited for room while another process stored its copy. That row passed
// the delivery in its lane, then waited for it.
func TestCopies_StoredCopyPassesADelivery(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, source := setup(t), newScripted()
	b.Exec(t, `INSERT INTO inbox_messages (consumer_id, message_id, ready_at) VALUES (consumer_id('shipping'), message_id('later'), now() + '1 day')`)
	in := b.Inbox(t, effect, inbox.Config{Ordering: inbox.ViaInbox, MaxStored: 1})
	r := start(t, in, source)
	t.Cleanup(func() { require.NoError(t, <-r.Done) })
	require.NoError(t, r.Sink.Deliver(t.Context(), source.Delivery(keyed("evt_1", "k"), nil)))
	require.Eventually(t, func() bool { return in.Stats().Waiting == 1 }, deadline, tick)

	_, err := b.Inbox(t, effect, inbox.Config{Ordering: inbox.ViaInbox}).Store(t.Context(), keyed("evt_1", "k"))

	require.NoError(t, err)
	require.Eventually(t, func() bool { return in.Stats().Processed == 1 }, deadline, tick)
}
