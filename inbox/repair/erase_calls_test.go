package repair_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/history"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
)

// call handles a message at its first attempt. It makes a call with the given result.
func (b *eraseBundle) call(t *testing.T, id, key, result string) {
	t.Helper()
	ledger := must(calls.New(b.Pool, calls.Config{Schema: b.Schema}))
	in := b.Inbox(t, inboxkit.Effect, inbox.Config{Activity: inbox.ActivityOff, Prepare: func(ctx context.Context, msg *handler.Message) error {
		_, err := ledger.Do(ctx, msg, "charge", func(context.Context, string) ([]byte, error) { return []byte(result), nil }, calls.Options{KeyTTL: time.Hour})
		return err
	}})
	inboxkit.RequireOutcome(t, in, inboxkit.Keyed(id, key), handler.Processed)
}

func (b *eraseBundle) results(t *testing.T) string {
	t.Helper()
	return b.text(t, `SELECT string_agg(as_text(result), ' ' ORDER BY message_text) FROM calls`)
}

// A message succeeded at once, so no row had its key. The erasure of that key was complete, and the address stayed in a call's result.
func TestErase_CallsOfAKey(t *testing.T) {
	t.Parallel()

	b := setupErase(t)
	b.call(t, "m1", "cus_1", "ann@example.com")
	b.call(t, "m2", "cus_2", "bob@example.com")
	b.call(t, "m3", "", "keyless")
	found := func() []history.Message {
		return must(history.NewStore(b.Schema).Find(t.Context(), b.Pool, "cus_1")).Messages
	}
	require.Len(t, found(), 1)

	require.True(t, b.erase(t).Complete)

	require.Equal(t, "bob@example.com keyless", b.results(t))
	require.Empty(t, found(), "the key's hash is erased too")
}

// rowsOfSchema28 are what that release wrote for the message m3 with the key cus_1, except that the
// times are now.
const rowsOfSchema28 = `
	INSERT INTO processed_messages (consumer_id, message_id, message_text, fingerprint, outcome)
	VALUES (855548666, '8ec7479a-34f0-84f1-8eb3-03eaa3b46e57', 'm3', -5812615543772869766, 1);
	INSERT INTO calls (consumer_id, message_id, message_text, step, state, epoch, generation, attempts, sent_first_at, deadline, idempotency_key, result)
	VALUES (855548666, '8ec7479a-34f0-84f1-8eb3-03eaa3b46e57', 'm3', 'charge', 2, 1, 1, 1, now(), now() + interval '15 s',
		'73727e26-d032-870d-9ebc-09a732bb0318', 'ann@example.com')`

// The calls of release schema28 have no key. Their results keep an erasure incomplete until that has a text.
func TestSchema28_ErasureOfCallsWithoutKeys(t *testing.T) {
	t.Parallel()

	b := setupErase(t)
	b.call(t, "m1", "cus_1", "ann@example.com")
	b.call(t, "m2", "cus_2", "bob@example.com")
	b.Exec(t, rowsOfSchema28)

	byKey := b.erase(t)
	require.False(t, byKey.Complete)
	require.Equal(t, []string{"calls 1"}, counts(byKey.Unsearched))

	b.request.Texts = []string{"ann@example.com"}
	require.True(t, b.erase(t).Complete)
	require.Equal(t, "bob@example.com", b.results(t))

	b.request.Texts = nil
	require.True(t, b.erase(t).Complete, "a blank result needs no key")
}
