package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/handler"
)

// markedAtOnce is the most events that a relay marks in one statement.
const markedAtOnce = 1000

// cdcAgainstPolling compares the engines on a backlog. An event counts when it is
// published and marked. The details give the rate of the marks alone, which limits
// both engines.
func (b *bench) cdcAgainstPolling(ctx context.Context) (result, error) {
	db, err := newDatabase(ctx, relayConns)
	if err != nil {
		return result{}, err
	}
	defer db.drop()
	l, err := db.newBacklog(ctx, "backlog", b.events/4, newMessage)
	if err != nil {
		return result{}, err
	}
	cpu := db.newCPUMeter()
	drained := func(e relayEngine) side {
		return side{e.name, func(ctx context.Context) (float64, error) {
			db.engine = e
			return l.relayedAfter(batch, []handler.Publisher{null{}}, func(ctx context.Context) (func(), error) {
				if err := db.awaitDecoded(ctx); err != nil {
					return nil, err
				}
				return cpu.start(ctx, e.name), nil
			})(ctx)
		}}
	}
	r, err := b.pairs(ctx, drained(logEngine()), drained(pollingEngine()))
	if err != nil || b.server != nil {
		return r, err
	}
	marks, err := l.marksAlone(ctx, cpu)
	r.details = append(r.details, cpu.detail(logEngine().name, pollingEngine().name),
		fmt.Sprintf("[marks alone %.0f/s, database CPU %.2f s]", marks, median(cpu.seconds["marks"])),
		fmt.Sprintf("one relay, batch %d, %d events of %d bytes", batch, l.n, payloadBytes))
	return r, err
}

// awaitDecoded waits until the relays' slots have passed the WAL written so far.
// Otherwise a round would also measure the decoding of its preparation.
func (db *database) awaitDecoded(ctx context.Context) error {
	const behind = `
		SELECT EXISTS (
			SELECT FROM pg_replication_slots AS s
			JOIN pg_publication_tables AS p ON starts_with(s.slot_name, p.pubname)
			WHERE p.schemaname = $1 AND s.confirmed_flush_lsn < $2::text::pg_lsn)`
	ctx, cancel := context.WithTimeoutCause(ctx, drainTimeout, errors.New("the slot did not catch up"))
	defer cancel()
	var end string
	err := db.pool.QueryRow(ctx, `SELECT pg_current_wal_flush_lsn()::text`).Scan(&end)
	for waits := true; waits && err == nil; time.Sleep(20 * time.Millisecond) {
		err = db.pool.QueryRow(ctx, behind, db.schema, end).Scan(&waits)
	}
	if err != nil {
		return fmt.Errorf("wait for the slot: %w", errors.Join(err, context.Cause(ctx)))
	}
	return nil
}

// marksAlone returns the rate of a relay whose events cost nothing to find, read or
// publish. Like a relay, it marks on one connection.
func (l *backlog) marksAlone(ctx context.Context, cpu *cpuMeter) (float64, error) {
	if err := l.fillOutbox(ctx); err != nil {
		return 0, err
	}
	rows, _ := l.db.pool.Query(ctx, `SELECT id FROM outbox ORDER BY seq`) // CollectRows returns the error
	ids, err := pgx.CollectRows(rows, pgx.RowTo[*pgtype.UUID])
	if err != nil {
		return 0, fmt.Errorf("list the backlog: %w", err)
	}
	defer cpu.start(ctx, "marks")()
	return timed(l.n, func() error {
		for some := range slices.Chunk(ids, markedAtOnce) {
			if _, err := l.db.pool.Exec(ctx, `UPDATE outbox SET published_at = clock_timestamp() WHERE id = ANY ($1::uuid[]) AND published_at IS NULL`, some); err != nil {
				return fmt.Errorf("mark the backlog: %w", err)
			}
		}
		return nil
	})
}
