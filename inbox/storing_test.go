package inbox_test

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// StoreTx repeated without a bound when it could not remove an alias with the message's id.
func TestStoreTx_AliasCannotBeRemoved(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.inbox(t, effect, inbox.Config{})
	requireOutcome(t, in, &handler.Message{ID: "evt_2", AliasID: "evt_1", Payload: []byte("other")}, handler.Processed)
	b.trigger(t, `TRIGGER keep BEFORE UPDATE ON processed_messages`, `RETURN NULL`)
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()

	err := pgx.BeginFunc(ctx, b.Pool, func(tx pgx.Tx) error {
		_, err := in.StoreTx(ctx, tx, message("evt_1"))
		return err
	})

	require.ErrorContains(t, err, "after 20 reruns")
}
