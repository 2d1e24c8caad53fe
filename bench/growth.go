package main

import (
	"context"
	"fmt"
	"math/rand/v2"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
)

// idKind is a way to generate message ids.
type idKind struct {
	next func() string

	// prefix is an SQL expression for the first 8 bytes of earlier id n of $2.
	prefix string

	// fillFactor is how full, in percent, inserting such ids leaves index pages.
	fillFactor int
}

// growthUUID7 has one earlier id per millisecond, up to the present.
func (b *bench) growthUUID7(ctx context.Context) (result, error) {
	return b.growth(ctx, idKind{newID, `(((SELECT (date_part('epoch', now()) * 1000)::bigint) - $2 + n) << 16) | x'7000'::int`, 90})
}

// growthRandom spreads the earlier ids evenly, so a new id can hit any index page.
func (b *bench) growthRandom(ctx context.Context) (result, error) {
	return b.growth(ctx, idKind{newRandomID, `((n - 1) * (9223372036854775807 / $2)) << 1`, 70})
}

// growth compares Process in a schema with b.handled earlier records and in a
// new schema.
func (b *bench) growth(ctx context.Context, ids idKind) (result, error) {
	next := func(int) func() *handler.Message {
		return func() *handler.Message {
			msg := newMessage()
			msg.ID = ids.next()
			return msg
		}
	}
	var sides [2]side
	for i, name := range []string{"filled", "empty"} {
		db, err := newDatabase(ctx, workers)
		if err != nil {
			return result{}, err
		}
		defer db.drop()
		if name == "filled" {
			if err := db.fillRecords(ctx, b.handled, ids); err != nil {
				return result{}, err
			}
		}
		in, err := db.inbox(db.pool, "bench", work)
		if err != nil {
			return result{}, err
		}
		handle := db.counting(expect(handler.Processed, in.Process))
		sides[i] = db.checked(side{name, func(ctx context.Context) (float64, error) { return rate(ctx, workers, b.round, next, handle) }})
	}
	r, err := b.compareWarm(ctx, ratio(rateFormat), sides[0], sides[1])
	r.details = append(r.details, fmt.Sprintf("%d earlier records, %d workers, directly after a checkpoint", b.handled, workers))
	return r, err
}

// fillRecords writes n records to processed_messages. It builds the primary key
// afterwards, which is faster. The final VACUUM and CHECKPOINT keep the server's
// background work out of the rounds.
func (db *database) fillRecords(ctx context.Context, n int, ids idKind) error {
	if err := db.exec(ctx, `ALTER TABLE processed_messages DROP CONSTRAINT processed_messages_pkey`); err != nil {
		return err
	}
	_, err := db.pool.Exec(ctx, `
		INSERT INTO processed_messages (consumer_id, message_id, fingerprint, outcome, processed_at)
		SELECT $1, encode(int8send(`+ids.prefix+`) || int8send(n), 'hex')::uuid, n, $3, now()
		FROM (SELECT generate_series(1, $2::bigint) AS n) AS numbers`, dedup.ConsumerID("bench"), n, int16(handler.Processed))
	if err != nil {
		return fmt.Errorf("write %d records: %w", n, err)
	}
	return db.exec(ctx,
		fmt.Sprintf(`ALTER TABLE processed_messages ADD PRIMARY KEY (consumer_id, message_id) WITH (fillfactor = %d)`, ids.fillFactor),
		`ALTER INDEX processed_messages_pkey RESET (fillfactor)`,
		`VACUUM ANALYZE processed_messages`,
		`CHECKPOINT`)
}

// newRandomID returns a UUIDv4.
func newRandomID() string { return formatUUID(4, rand.Uint64()) }
