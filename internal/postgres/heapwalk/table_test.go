package heapwalk_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgtype"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/postgres/heapwalk"
	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/internal/tables/outboxpurge"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
)

// An operator partitions a table, gives it child tables, or replaces it with
// a view. Every purge of that table returns an error that names it.
func TestTables_NotPlain(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	shapes := map[string]string{
		"Partitioned": `ALTER TABLE @ RENAME TO old; CREATE TABLE @ (LIKE old INCLUDING GENERATED) PARTITION BY HASH (#)`,
		"Inherited":   `CREATE TABLE child () INHERITS (@)`,
		"View":        `ALTER TABLE @ RENAME TO old; CREATE VIEW @ AS SELECT * FROM old`,
	}
	for name, shape := range shapes {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			ctx, db := t.Context(), pgtest.New(t)
			events, letters, records := outboxstore.New(db.Schema), dlqstore.New(db.Schema), dedup.NewStore(db.Schema)
			var changed string
			change := func(table, column string) {
				changed = table
				_, err := db.Pool.Exec(ctx, strings.NewReplacer("@", table, "#", column, "old", table+"_old", "child", table+"_child").Replace(shape))
				require.NoError(t, err)
			}
			refused := func(_ any, err error) {
				t.Helper()
				require.ErrorContains(t, err, changed+" is partitioned")
			}

			change("outbox", "id")
			refused(events.Purge(ctx, db.Pool, time.Hour, outboxpurge.Config{}))
			if name != "View" { // an archive already refuses the columns of a view
				refused(events.Purge(ctx, db.Pool, time.Hour, outboxpurge.Config{Archive: struct{ outbox.ArchiveStore }{}}))
			}
			change("dead_letters", "id")
			refused(letters.Purge(ctx, db.Pool, dlqstore.PurgeConfig{MaxAge: time.Hour}))
			change("key_versions", "consumer_id")
			refused(records.PurgeVersions(ctx, db.Pool, dedup.MinRetention, dedup.PurgeConfig{}))
			change("calls", "consumer_id")
			refused(records.PurgeCalls(ctx, db.Pool, dedup.MinRetention, dedup.PurgeConfig{}))
			refused(records.Purge(ctx, db.Pool, dedup.MinRetention, dedup.PurgeConfig{}))

			if name == "Partitioned" { // the records may be partitioned
				return
			}
			db = pgtest.New(t) // otherwise the purge would refuse calls first
			records = dedup.NewStore(db.Schema)
			change("processed_messages", "consumer_id")
			refused(records.Purge(ctx, db.Pool, dedup.MinRetention, dedup.PurgeConfig{}))
		})
	}
}

// An operator replaces a table between two steps of a purge. The purge stops
// with an error.
func TestTables_Replaced(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	tables := heapwalk.Tables{Lookup: heapwalk.ByQuery(db.Pool.Query), Schema: db.Schema, Names: []string{"outbox"}}

	deleted, err := tables.Walk(t.Context(), 1000, 10, func(ctx context.Context, _, _ pgtype.TID, _ int) (int64, int64, error) {
		_, err := db.Pool.Exec(ctx, `ALTER TABLE outbox RENAME TO old; CREATE TABLE outbox (LIKE old)`)
		return 1, 1, err
	}, nil)

	require.ErrorContains(t, err, "outbox was replaced")
	require.EqualValues(t, 1, deleted)
}
