package dedup_test

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/pgtest"
)

// purgeAfterEachInsert stands for a purge that commits between a claim's insert and its read.
// Each insert is followed by the deletion of one expired record, the oldest first.
const purgeAfterEachInsert = `
	INSERT INTO processed_messages (consumer_id, message_id, outcome, processed_at)
	SELECT consumer_id('shipping'), message_id(id), 1, now() - days * interval '1 day'
	FROM (VALUES ('oldest', 50), ('old', 40), ('recent', 1)) AS records (id, days);

	CREATE FUNCTION purge_one() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
		DELETE FROM processed_messages
		WHERE processed_at = (SELECT min(processed_at) FROM processed_messages) AND processed_at < now() - interval '30 days';
		RETURN NULL;
	END $$;
	CREATE TRIGGER purge_one AFTER INSERT ON processed_messages EXECUTE FUNCTION purge_one()`

func TestClaim_RecordIsPurgedBeforeItsRead(t *testing.T) {
	t.Parallel()

	for name, claim := range claimers() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			db := pgtest.New(t)
			_, err := db.Pool.Exec(t.Context(), purgeAfterEachInsert)
			require.NoError(t, err)

			claimed, err := claim(t, db, "shipping", "oldest", true)

			require.NoError(t, err)
			require.True(t, claimed)
			claimed, err = claim(t, db, "shipping", "oldest", true)
			require.NoError(t, err)
			require.False(t, claimed, "the new record stays")
		})
	}
}

func TestClaimMany_RecordsArePurgedBeforeTheirRead(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	_, err := db.Pool.Exec(t.Context(), purgeAfterEachInsert)
	require.NoError(t, err)
	oldest, old, unknown := dedup.MessageID("oldest"), dedup.MessageID("old"), dedup.MessageID("unknown")
	entries := []dedup.Entry{{MessageID: oldest}, {MessageID: old}, {MessageID: dedup.MessageID("recent")}, {MessageID: unknown}}

	var claimed map[dedup.ID]struct{}
	err = pgx.BeginFunc(t.Context(), db.Pool, func(tx pgx.Tx) (err error) {
		claimed, err = dedup.NewStore(db.Schema).ClaimMany(t.Context(), tx, dedup.ConsumerID("shipping"), entries, handler.Processed)
		return err
	})

	require.NoError(t, err)
	require.Equal(t, map[dedup.ID]struct{}{oldest: {}, old: {}, unknown: {}}, claimed)
}
