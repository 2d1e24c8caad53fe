package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/tables/outboxpurge"
	"github.com/semel-go/semel/outbox"
)

const (
	smallPayload, largePayload = payloadBytes, 2048

	// writtenAtOnce is the number of events per transaction.
	writtenAtOnce = 100
)

// eventSize measures the bytes per event when pending, published and archived.
// The published size includes the dead rows that marking leaves while relays
// and writers run together.
func eventSize(payload int) func(*bench, context.Context) (result, error) {
	return func(b *bench, ctx context.Context) (r result, err error) {
		db, err := newDatabase(ctx, relayConns+workers)
		if err != nil {
			return result{}, err
		}
		defer db.drop()
		if err := db.writeEvents(ctx, b.sized, payload); err != nil {
			return result{}, err
		}
		pending, err := db.bytesOf(ctx, "outbox", b.sized)
		if err != nil {
			return result{}, err
		}

		if err := db.exec(ctx, `TRUNCATE outbox`); err != nil {
			return result{}, err
		}
		relays, err := db.startRelays(ctx, db.pool, batch, nulls())
		if err != nil {
			return result{}, err
		}
		defer func() { err = errors.Join(err, relays.end()) }()
		relays.resume()
		if err := db.writeEvents(relays.run, b.sized, payload); err != nil {
			return result{}, err
		}
		for relays.sent() < int64(b.sized) {
			select {
			case <-relays.run.Done():
				return result{}, context.Cause(relays.run)
			case <-time.After(10 * time.Millisecond):
			}
		}
		published, err := db.bytesOf(ctx, "outbox", b.sized)
		if err != nil {
			return result{}, err
		}
		archived, err := db.archive(ctx)
		return result{value: published, details: []string{
			fmt.Sprintf("%d events with %d bytes of payload that do not compress", b.sized, payload),
			fmt.Sprintf("pending %.0f, published %.0f, archived %.0f bytes each", pending, published, archived/float64(b.sized)),
		}}, err
	}
}

// archive purges the published events into a directory and returns its size,
// manifests included.
func (db *database) archive(ctx context.Context) (bytes float64, err error) {
	dir, err := os.MkdirTemp("", "semel-bench-")
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	if _, err := outboxpurge.New(db.schema).Purge(ctx, db.pool, 0, outboxpurge.Config{Archive: outbox.DirectoryArchive(dir)}); err != nil {
		return 0, err
	}
	err = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		info, err := d.Info()
		if err == nil {
			bytes += float64(info.Size())
		}
		return err
	})
	return bytes, err
}

// writeEvents writes n events in transactions of writtenAtOnce.
func (db *database) writeEvents(ctx context.Context, n, payload int) error {
	w := outbox.NewWriter(db.schema)
	for done := 0; done < n; done += writtenAtOnce {
		events := make([]outbox.Event, min(writtenAtOnce, n-done))
		for i := range events {
			m := messageOf(payload)
			events[i] = outbox.Event{ID: m.ID, AggregateType: aggregateType, AggregateID: string(m.Key), Type: m.Type, Payload: m.Payload}
		}
		if err := pgx.BeginFunc(ctx, db.pool, func(tx pgx.Tx) error { return w.Write(ctx, tx, events...) }); err != nil {
			return err
		}
	}
	return nil
}

// storedSize measures the bytes per stored message. It excludes the row in
// processed_messages, which is kept longer.
func storedSize(payload int) func(*bench, context.Context) (result, error) {
	return func(b *bench, ctx context.Context) (result, error) {
		db, err := newDatabase(ctx, workers)
		if err != nil {
			return result{}, err
		}
		defer db.drop()
		in, err := db.inbox(db.pool, "bench", work)
		if err != nil {
			return result{}, err
		}
		for done := 0; done < b.sized; done += storedAtOnce {
			msgs := make([]*handler.Message, min(storedAtOnce, b.sized-done))
			for i := range msgs {
				msgs[i] = messageOf(payload)
			}
			if _, err := in.StoreAll(ctx, msgs); err != nil {
				return result{}, err
			}
		}
		bytes, err := db.bytesOf(ctx, "inbox_messages", b.sized)
		return result{value: bytes, details: []string{
			fmt.Sprintf("%d messages with %d bytes of payload that do not compress", b.sized, payload),
		}}, err
	}
}

// bytesOf returns the bytes per row of a table that must have n rows.
func (db *database) bytesOf(ctx context.Context, table string, n int) (float64, error) {
	var rows int
	var bytes float64
	err := db.pool.QueryRow(ctx, `SELECT (SELECT count(*) FROM `+table+`), pg_total_relation_size('`+table+`')::float8`).Scan(&rows, &bytes)
	if err != nil {
		return 0, fmt.Errorf("read the size of %s: %w", table, err)
	}
	if rows != n {
		return 0, fmt.Errorf("%d rows were written, %s has %d", n, table, rows)
	}
	return bytes / float64(n), nil
}
