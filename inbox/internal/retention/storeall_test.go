package retention_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
)

// A repeated id makes StoreAll read the records again after its claim. If a purge has deleted
// one since the first read, nothing shows that its message is a copy. The trigger stands for that purge.
func TestPurge_BetweenTheReadsOfStoreAll(t *testing.T) {
	t.Parallel()

	b := inboxkit.SetupQuiet(t)
	in := b.Inbox(t, inboxkit.Effect, inbox.Config{})
	inboxkit.RequireOutcome(t, in, inboxkit.Message("evt_1"), handler.Processed)
	b.PassDays(t, 15)
	b.Exec(t, `
		CREATE FUNCTION purge_expired() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
			DELETE FROM processed_messages WHERE processed_at < now() - interval '14 days';
			RETURN NULL;
		END $$;
		CREATE TRIGGER purge_expired AFTER INSERT ON processed_messages EXECUTE FUNCTION purge_expired()`)
	other := &handler.Message{ID: "evt_1", Payload: []byte("other")}

	outcomes, err := in.StoreAll(t.Context(), []*handler.Message{inboxkit.Message("evt_2"), inboxkit.Message("evt_2"), other})

	require.NoError(t, err)
	require.Equal(t, []handler.Outcome{handler.Stored, handler.Duplicate, handler.Stored}, outcomes)
	require.Equal(t, 2, b.InboxRows(t))
}
