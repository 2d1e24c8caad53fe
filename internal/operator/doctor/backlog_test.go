package doctor_test

import (
	"context"
	"strconv"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/doctor"
	"github.com/semel-go/semel/internal/tables/dedupstore"
	"github.com/semel-go/semel/internal/testkit/pgtest"
)

func TestInboxBacklogs(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	in, err := inbox.New(db.Pool, "shipping", func(context.Context, pgx.Tx, *handler.Message) error { return nil }, inbox.Config{Schema: db.Schema})
	require.NoError(t, err)
	msgs := make([]*handler.Message, 1001)
	for i := range msgs {
		msgs[i] = &handler.Message{ID: strconv.Itoa(i)}
	}
	_, err = in.StoreAll(t.Context(), msgs)
	require.NoError(t, err)
	recorded, err := dedupstore.New(db.Schema).LoadSettings(t.Context(), db.Pool)
	require.NoError(t, err)
	consumers := doctor.Consumers(recorded, "", 0)
	require.Empty(t, doctor.InboxBacklogs(t.Context(), db.Pool, db.Schema, consumers), "no worker runs")
	_, err = db.Pool.Exec(t.Context(), `UPDATE inbox_messages SET lease_owner = gen_random_uuid(), ready_at = now() + interval '1 hour' WHERE message_id = $1`, dedup.MessageID("0"))
	require.NoError(t, err)
	consumers[0].Settings.PoolSize, consumers[0].Settings.Workers = 4, 2

	findings := doctor.InboxBacklogs(t.Context(), db.Pool, db.Schema, consumers)

	require.Equal(t, []doctor.Level{doctor.Warning, doctor.Warning}, levels(findings))
	require.Equal(t, "1000 messages are waiting in the inbox; its pool has 4 connections, and Config.Workers is 2", findings[0].Found)
	require.Contains(t, findings[0].Do, "pool_max_conns=10")
	require.Equal(t, "1000 messages are waiting in the inbox, and Config.MaxBatch is 1", findings[1].Found)
	require.Contains(t, findings[1].Do, "unless a handler uses SET LOCAL")
}

// More connections do not help a serial consumer, and it refuses more workers and batches.
func TestAdviseOnBacklog_Serial(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	in, err := inbox.New(db.NewPool(t, 3), "ledger", handler.Skip, inbox.Config{Schema: db.Schema, Serial: true, Retry: inbox.Retry{Attempts: 1}})
	require.NoError(t, err)
	_, err = in.Store(t.Context(), &handler.Message{ID: "1"})
	require.NoError(t, err)
	recorded, err := dedupstore.New(db.Schema).LoadSettings(t.Context(), db.Pool)
	require.NoError(t, err)
	ledger := doctor.Consumers(recorded, "", 0)[0]

	require.Equal(t, 3, ledger.Settings.PoolSize)
	require.Empty(t, ledger.AdviseOnBacklog(1_000_000, "the broker"))
}
