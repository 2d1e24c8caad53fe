package campaign

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/schema"
)

const (
	writerCount = 8

	// Aggregates of type withRow have a row to lock. Those of type insertOnly have none.
	withRow           = "account"
	insertOnly        = "entry"
	aggregatesPerKind = 60

	// A transaction writes up to maxEvents events, or up to maxBurst in a burst.
	maxEvents = 4
	maxBurst  = 100

	// The writers wait while more than maxBacklog events are unpublished.
	maxBacklog = 3000
)

// One transaction in this many is rolled back, is a burst, or commits late.
const (
	rolledBackIn = 15
	burstIn      = 6
	lateIn       = 40
)

// writers write events in transactions of many kinds, and record them in the
// ledger.
type writers struct {
	pool   *pgxpool.Pool
	schema string
	outbox outbox.Writer
	ledger *ledger

	mu       sync.Mutex // guards versions
	versions map[string]int64
}

func newWriters(ctx context.Context, db store, l *ledger) (*writers, error) {
	w := &writers{pool: db.pool, schema: db.name, outbox: outbox.NewWriter(db.name), ledger: l, versions: map[string]int64{}}
	if _, err := db.pool.Exec(ctx, db.sql("accounts")); err != nil {
		return nil, fmt.Errorf("create the accounts of schema %q: %w", db.name, err)
	}
	_, err := db.pool.Exec(ctx, schema.Qualify(`INSERT INTO semel.accounts (id) SELECT $1 || '-' || n FROM generate_series(0, $2::int - 1) AS n`, db.name), withRow, aggregatesPerKind)
	return w, err
}

// write runs transactions until enough returns true.
func (w *writers) write(ctx context.Context, enough func() bool) error {
	for !enough() {
		if w.ledger.backlog() > maxBacklog {
			time.Sleep(5 * time.Millisecond)
			continue
		}
		kind := withRow
		if rand.IntN(2) == 0 {
			kind = insertOnly
		}
		id := fmt.Sprintf("%s-%d", kind, rand.IntN(aggregatesPerKind))
		late := rand.IntN(lateIn) == 0
		if err := w.one(ctx, kind, id, late); err != nil {
			return err
		}
		if late { // follow up immediately on the same aggregate
			if err := w.one(ctx, kind, id, false); err != nil {
				return err
			}
		}
	}
	return nil
}

// one runs one transaction.
func (w *writers) one(ctx context.Context, kind, id string, late bool) error {
	tx, err := w.pool.Begin(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback(context.WithoutCancel(ctx)) }()
	n := 1 + rand.IntN(maxEvents)
	if rand.IntN(burstIn) == 0 {
		n = 1 + rand.IntN(maxBurst)
	}
	last, err := w.take(ctx, tx, kind, id, n)
	if err != nil {
		return fmt.Errorf("lock %s %s: %w", kind, id, err)
	}
	events := make([]outbox.Event, n)
	for i := range events {
		events[i] = outbox.Event{
			ID: outbox.NewID(), AggregateType: kind, AggregateID: id, Type: "Changed",
			Version: last - int64(n-1-i), Payload: make([]byte, rand.IntN(300)),
		}
	}
	if err := w.outbox.Write(ctx, tx, events...); err != nil {
		return err
	}
	if late {
		time.Sleep(50*time.Millisecond + rand.N(700*time.Millisecond))
	}
	if rand.IntN(rolledBackIn) == 0 {
		return tx.Rollback(ctx)
	}
	w.ledger.recordCommitted(events) // the ledger must know them before a relay can publish them
	return tx.Commit(ctx)
}

// take locks the aggregate, and returns the version of the last of n changes.
func (w *writers) take(ctx context.Context, tx pgx.Tx, kind, id string, n int) (version int64, err error) {
	if kind == withRow {
		err = tx.QueryRow(ctx, schema.Qualify(`UPDATE semel.accounts SET version = version + $2 WHERE id = $1 RETURNING version`, w.schema), id, n).Scan(&version)
		return version, err
	}
	if err := outbox.Lock(ctx, tx, kind, id); err != nil {
		return 0, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.versions[id] += int64(n)
	return w.versions[id], nil
}
