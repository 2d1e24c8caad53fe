package main

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/tables/outboxpurge"
	"github.com/semel-go/semel/outbox"
)

// tableArchive keeps its objects in the database, so that the dump holds their format too.
type tableArchive struct{ pool *pgxpool.Pool }

func (a tableArchive) Create(ctx context.Context, name string, data []byte, _ time.Time) error {
	_, err := a.pool.Exec(ctx, `INSERT INTO objects (name, data) VALUES ($1, $2) ON CONFLICT DO NOTHING`, name, data)
	return err
}

func (a tableArchive) Read(ctx context.Context, name string) (data []byte, err error) {
	err = a.pool.QueryRow(ctx, `SELECT data FROM objects WHERE name = $1`, name).Scan(&data)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil, outbox.ErrNotArchived
	}
	return data, err
}

// seedArchive moves one published event into the archive.
func seedArchive(ctx context.Context, pool *pgxpool.Pool) {
	get(pool.Exec(ctx, `CREATE TABLE objects (name text PRIMARY KEY, data bytea NOT NULL)`))
	get(pool.Exec(ctx, `UPDATE semel.outbox SET published_at = published_at - interval '40 days' WHERE aggregateid = 'archived'`))
	deleted := get(events.Purge(ctx, pool, 30*24*time.Hour, outboxpurge.Config{Archive: tableArchive{pool}}))
	check(deleted == 1, "%d events are archived, want 1", deleted)
}

func verifyArchive(ctx context.Context, pool *pgxpool.Pool) {
	var object string
	must(pool.QueryRow(ctx, `SELECT object FROM semel.archive_batches`).Scan(&object))
	archived := get(outboxstore.ReadArchived(ctx, tableArchive{pool}, object))
	must(pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		_, _, err := events.Restore(ctx, tx, archived)
		return err
	}))
	restored := get(events.List(ctx, pool, outboxstore.Filter{AggregateID: "archived", State: outboxstore.StatePublished}))
	check(len(restored) == 1, "%d events are restored, want 1", len(restored))
	payload := get(events.Load(ctx, pool, restored[0].ID)).Payload
	check(string(payload) == good, "the restored event has the payload %s", payload)
}
