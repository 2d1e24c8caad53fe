package retention_test

import (
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/stored"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
)

// A decision holds the record of a reused id while it waits for the key. A delivery
// whose alias is that id would deadlock with it, if it locked the key first.
func TestAccept_ClaimsAnAliasBeforeItsKey(t *testing.T) {
	t.Parallel()

	for way, accept := range inboxkit.WaysToAccept() {
		t.Run(way, func(t *testing.T) {
			t.Parallel()

			b := inboxkit.SetupQuiet(t)
			in := b.Inbox(t, inboxkit.FailPermanently, inbox.Config{Ordering: inbox.Strict})
			refuseClaimAfterKey(t, b, "k")

			accept(t, b, in, &handler.Message{ID: "evt_2", AliasID: "evt_1", Key: []byte("k"), Payload: []byte("other")})

			require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM processed_messages WHERE message_id = message_id('evt_1')`))
			require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM inbox_messages WHERE message_id = message_id('evt_2')`))
		})
	}
}

// If the record of a reused id is purged, a decision writes it again, and may wait for a delivery
// that has claimed it. That delivery locks its key next, so the decision must not hold the key yet.
func TestPurge_DecisionClaimsAReusedIDBeforeItsKey(t *testing.T) {
	t.Parallel()

	for name, isStored := range map[string]bool{"Remove": true, "Discard": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := inboxkit.SetupQuiet(t)
			inboxkit.RequireOutcome(t, b.Inbox(t, inboxkit.Effect, inbox.Config{}), inboxkit.Message("evt_1"), handler.Processed)
			shadow := b.Inbox(t, inboxkit.FailPermanently, inbox.Config{Shadow: true})
			accept, decide := shadow.Process, discardLetter
			if isStored {
				accept, decide = shadow.Store, removeStored
			}
			_, err := accept(t.Context(), &handler.Message{ID: "evt_1", Key: []byte("k"), Payload: []byte("other")})
			require.NoError(t, err)
			b.Exec(t, `DELETE FROM processed_messages WHERE message_id = message_id('evt_1')`)
			refuseClaimAfterKey(t, b, "k")

			decide(t, b, shadow)

			require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM processed_messages WHERE message_id = message_id('evt_1')`))
		})
	}
}

// refuseClaimAfterKey makes a claim fail if its transaction holds the lock that orders the rows of key.
func refuseClaimAfterKey(t *testing.T, b *inboxkit.Bundle, key string) {
	t.Helper()
	lock := stored.LockNumber(dedup.ConsumerID("shipping"), stored.KeyHash([]byte(key)).Int64)
	b.Exec(t, fmt.Sprintf(`
		CREATE FUNCTION refuse_claim_after_key() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
			ASSERT NOT EXISTS (SELECT FROM pg_locks WHERE pid = pg_backend_pid() AND locktype = 'advisory'
				AND classid::bigint << 32 | objid::bigint = %d), 'the key is locked';
			RETURN NEW;
		END $$;
		CREATE TRIGGER refuse BEFORE INSERT ON processed_messages FOR EACH ROW EXECUTE FUNCTION refuse_claim_after_key()`, lock))
}

// The tests above would pass if their trigger did not recognise the lock of the key.
func TestRefuseClaimAfterKey(t *testing.T) {
	t.Parallel()

	b := inboxkit.SetupQuiet(t)
	refuseClaimAfterKey(t, b, "k")

	err := pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) error {
		lock := &pgx.Batch{}
		stored.New(b.Schema, testkit.Timeout).Of(dedup.ConsumerID("shipping")).QueueLock(lock, stored.KeyHash([]byte("k")))
		require.NoError(t, tx.SendBatch(t.Context(), lock).Close())
		_, err := tx.Exec(t.Context(), `INSERT INTO processed_messages (consumer_id, message_id, outcome) VALUES (1, gen_random_uuid(), 1)`)
		return err
	})

	require.ErrorContains(t, err, "the key is locked")
}
