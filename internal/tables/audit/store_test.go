package audit_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/tables/audit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
)

const event = "0193c000-0000-7000-8000-000000000001"

func TestStore_RecordAndList(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	store, message := audit.NewStore(db.Schema), [16]byte{15: 1}
	_, err := db.Pool.Exec(t.Context(), `INSERT INTO consumers (id, name) VALUES (7, 'shipping');
		INSERT INTO dead_letters (consumer_id, message_id, reason) VALUES (7, '00000000-0000-0000-0000-000000000001', 'permanent')`)
	require.NoError(t, err)
	list := func(f audit.Filter) []audit.Decision {
		decisions, err := store.List(t.Context(), db.Pool, f)
		require.NoError(t, err)
		for i := range decisions {
			require.NotZero(t, decisions[i].At)
			require.NotZero(t, decisions[i].Role)
			decisions[i].At, decisions[i].Role = time.Time{}, ""
		}
		return decisions
	}

	require.NoError(t, store.Record(t.Context(), db.Pool,
		audit.Decision{Action: audit.Assign, By: "ann", LetterID: 1, Detail: strings.Repeat("ü", 1001)},
		audit.Decision{Action: audit.RetryEvent, EventID: event},
		audit.Decision{Action: audit.Look, By: "ben", LetterID: 1},
	))

	assign := audit.Decision{ID: 1, Action: audit.Assign, By: "ann", Consumer: "shipping", ConsumerID: 7, MessageID: message, LetterID: 1, Detail: strings.Repeat("ü", 1000)}
	retry := audit.Decision{ID: 2, Action: audit.RetryEvent, EventID: event}
	look := audit.Decision{ID: 3, Action: audit.Look, By: "ben", Consumer: "shipping", ConsumerID: 7, MessageID: message, LetterID: 1}
	require.Equal(t, []audit.Decision{look, retry, assign}, list(audit.Filter{}))
	require.Equal(t, []audit.Decision{look, assign}, list(audit.Filter{MessageID: message}))
	require.Equal(t, []audit.Decision{retry}, list(audit.Filter{EventID: event}))
	require.Equal(t, []audit.Decision{retry}, list(audit.Filter{Before: 3, Limit: 1}))

	for _, bad := range []audit.Decision{
		{}, {Action: audit.Look, By: strings.Repeat("x", 256)}, {Action: audit.Look, Detail: "\x00"}, {Action: audit.Look, EventID: "evt_1"},
	} {
		require.Error(t, store.Record(t.Context(), db.Pool, bad))
	}
	require.Len(t, list(audit.Filter{}), 3)
}

func TestStore_Purge(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	store := audit.NewStore(db.Schema)
	_, err := db.Pool.Exec(t.Context(), `INSERT INTO decisions (action, decided_at)
		SELECT 'look', now() - CASE WHEN n <= 10500 THEN interval '2 hours' ELSE '0' END FROM generate_series(1, 10502) AS n`)
	require.NoError(t, err)

	_, err = store.Purge(t.Context(), db.Pool, 0)
	require.Error(t, err)
	deleted, err := store.Purge(t.Context(), db.Pool, time.Hour)

	require.NoError(t, err)
	require.EqualValues(t, 10_500, deleted)
	rest, err := store.List(t.Context(), db.Pool, audit.Filter{})
	require.NoError(t, err)
	require.Len(t, rest, 2)
}
