package main

import (
	"context"
	"fmt"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/inbox"
)

// storedUnderSnapshot compares two inboxes while a snapshot is open. Many messages have passed
// one of them since it began, and the other is emptied before each round.
func (b *bench) storedUnderSnapshot(ctx context.Context) (result, error) {
	var dbs [2]*database
	var inboxes [2]*inbox.Inbox
	for i := range dbs {
		db, err := newDatabase(ctx, workers+1) // the snapshot takes a connection
		if err != nil {
			return result{}, err
		}
		defer db.drop()
		dbs[i] = db
		if inboxes[i], err = inbox.New(db.pool, "bench", work, inbox.Config{Schema: db.schema, Workers: workers, Logger: silent()}); err != nil {
			return result{}, err
		}
	}
	release, err := dbs[0].holdSnapshot(ctx)
	if err != nil {
		return result{}, err
	}
	defer release()
	if err := dbs[0].pass(ctx, b.passed); err != nil {
		return result{}, err
	}
	r, err := b.compareWarm(ctx, ratio(rateFormat),
		side{"after them", func(ctx context.Context) (float64, error) { return b.throughInbox(ctx, inboxes[0]) }},
		side{"empty", func(ctx context.Context) (float64, error) {
			if err := dbs[1].exec(ctx, `TRUNCATE inbox_messages`); err != nil {
				return 0, err
			}
			return b.throughInbox(ctx, inboxes[1])
		}})
	r.details = append(r.details, fmt.Sprintf("%d messages have passed under a REPEATABLE READ snapshot, %d writers and %d workers", b.passed, workers, workers))
	return r, err
}

// pass leaves in the inbox the dead rows of n messages that were stored, leased and removed, 5,000 a
// second up to now. Autovacuum could remove none of them, and would only slow both sides.
func (db *database) pass(ctx context.Context, n int) error {
	return db.exec(ctx,
		`ALTER TABLE inbox_messages SET (autovacuum_enabled = false)`,
		fmt.Sprintf(`
			INSERT INTO inbox_messages (consumer_id, message_id, ready_at, key_hash)
			SELECT %d, lpad(to_hex(n), 32, '0')::uuid, now() - (%d - n) * interval '200 microseconds', n %% %[3]d
			FROM generate_series(1, %[2]d) AS n`, dedup.ConsumerID("bench"), n, accounts),
		`UPDATE inbox_messages SET ready_at = ready_at + interval '1 minute'`,
		`DELETE FROM inbox_messages`,
		`ANALYZE inbox_messages`)
}
