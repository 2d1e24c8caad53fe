package inbox_test

import (
	"context"
	"errors"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/outbox"
)

func TestBatch_QueryModes(t *testing.T) {
	t.Parallel()

	for _, mode := range []string{"cache_statement", "cache_describe", "describe_exec", "exec", "simple_protocol"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()

			b, msgs := setup(t), distinctKeys(4)
			url := b.URL
			if mode != "describe_exec" { // pgx does not support it behind a pooler
				url = b.pgBouncerFor(t, mode)
			}
			in := b.inboxOn(t, through(t, url, "&default_query_exec_mode="+mode), "shipping", effect, inbox.Config{MaxBatch: 100})
			msgs[0].ID, msgs[1].ID = outbox.NewID(), outbox.NewID() // a UUID is stored without a text
			msgs[2].ID, msgs[3].Variant = `{"it's",\ NULL}`, "NULL"
			processAll(t, in, msgs[:2]...)

			processAll(t, in, msgs...)

			require.Equal(t, inbox.Stats{Processed: 4, Duplicates: 2, Batches: 2, Batched: 6}, in.Stats())
			require.Equal(t, 2, b.count(t, `SELECT count(*) FROM processed_messages WHERE message_text = $1 OR variant = 'NULL'`, msgs[2].ID))
		})
	}
}

// Each event has its own message as its cause. An undone batch leaves no event and no callback.
func TestBatch_WritesEvents(t *testing.T) {
	t.Parallel()

	b, woken, msgs := setup(t), 0, distinctKeys(6)
	writer := outbox.NewWriter(b.Schema).AfterCommit(func() { woken++ })
	in := b.inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.ID == "m5" {
			return handler.Permanent(errors.New("refused"))
		}
		return writer.Write(ctx, tx, outbox.Event{AggregateType: "order", AggregateID: msg.ID, Type: "OrderPaid"})
	}, inbox.Config{MaxBatch: 10, Workers: 1})

	processAll(t, in, msgs[:3]...)
	processAll(t, in, msgs[3:]...)

	require.Equal(t, 5, woken)
	require.Equal(t, 5, b.count(t, `SELECT count(*) FROM outbox WHERE causation_id = aggregateid`))
}

// Versions of one entity have different keys, so they share a batch. The older version's
// postponed function must not write after the handler of the newer one.
func TestBatch_VersionGuard(t *testing.T) {
	t.Parallel()

	b, msgs := setup(t), distinctKeys(3)
	msgs[0].Version, msgs[1].Version, msgs[2].Version = 1, 3, 2
	write := func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		_, err := tx.Exec(ctx, `UPDATE balances SET amount = $1`, msg.Version)
		return err
	}
	created := handler.Batch(func(ctx context.Context, tx pgx.Tx, msgs []*handler.Message) error { return write(ctx, tx, msgs[0]) })
	guard := dedup.NewStore(b.Schema).VersionGuard(dedup.GuardConfig{Entity: func(*handler.Message) []byte { return []byte("account") }})
	in := b.inbox(t, guard(func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.Version == 1 {
			return created(ctx, tx, msg)
		}
		return write(ctx, tx, msg)
	}), inbox.Config{MaxBatch: 10})

	require.Equal(t, []handler.Outcome{handler.Processed, handler.Processed, handler.Superseded}, processAll(t, in, msgs...))
	require.Equal(t, 3, b.count(t, `SELECT amount FROM balances`))
}

// A message and a possible copy under its alias share a batch. Only one takes effect.
func TestBatch_AliasOfANeighbor(t *testing.T) {
	t.Parallel()

	b, msgs := setup(t), distinctKeys(2)
	msgs[0].AliasID, msgs[0].Payload = "m1", msgs[1].Payload

	outcomes := processAll(t, b.inbox(t, effect, inbox.Config{MaxBatch: 10, Workers: 1}), msgs...)

	require.ElementsMatch(t, []handler.Outcome{handler.Processed, handler.Dead}, outcomes)
	require.Equal(t, 1, b.count(t, `SELECT count(*) FROM effects`))
}

func TestBatch_StrictStaysBehindTheInbox(t *testing.T) {
	t.Parallel()

	b, msgs := setup(t), distinctKeys(3)
	in := b.inbox(t, effect, inbox.Config{MaxBatch: 10, Ordering: inbox.Strict})
	_, err := in.Store(t.Context(), keyed("earlier", string(msgs[1].Key)))
	require.NoError(t, err)

	require.Equal(t, []handler.Outcome{handler.Processed, handler.Stored, handler.Processed}, processAll(t, in, msgs...))
	require.Zero(t, b.effects(t, "m1"))
}

// Semel doctor must not recommend MaxBatch to a consumer with Prepare.
func TestBatch_RecordsItsSetting(t *testing.T) {
	t.Parallel()

	b := setup(t)
	prepare := func(context.Context, *handler.Message) error { return nil }
	for want, cfg := range map[int]inbox.Config{7: {MaxBatch: 7}, 0: {Prepare: prepare}} {
		processAll(t, b.inbox(t, effect, cfg))

		require.Equal(t, want, b.count(t, `SELECT coalesce((settings->>'max_batch')::int, 0) FROM consumers`))
	}
}
