package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/bench/handwritten"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/outbox"
)

// manyWriters is the number of writers in the contention benchmarks.
const manyWriters = 32

// outboxWrite compares Write with a handwritten INSERT of the same row, each in
// a transaction that does nothing else.
func (b *bench) outboxWrite(ctx context.Context) (result, error) {
	db, err := newDatabase(ctx, workers)
	if err != nil {
		return result{}, err
	}
	defer db.drop()
	baseline := db.inTransaction(func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		return handwritten.Write(ctx, tx, aggregateType, msg)
	})
	return b.sameNewMessages(ctx, workers, db.writeEvent(), baseline)
}

// writeEvent returns a function that writes one event per transaction.
func (db *database) writeEvent() handleFunc {
	w := outbox.NewWriter(db.schema)
	return db.inTransaction(func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		return w.Write(ctx, tx, outbox.Event{
			ID: msg.ID, AggregateType: aggregateType, AggregateID: string(msg.Key), Type: msg.Type, Payload: msg.Payload,
		})
	})
}

func (db *database) inTransaction(f handler.Func) handleFunc {
	return func(ctx context.Context, msg *handler.Message) error {
		return pgx.BeginFunc(ctx, db.pool, func(tx pgx.Tx) error { return f(ctx, tx, msg) })
	}
}

// notifyTax compares writers that wake the relays after each commit with
// writers that do not. The relays listen during both sides.
func (b *bench) notifyTax(ctx context.Context) (r result, err error) {
	db, err := newDatabase(ctx, manyWriters)
	if err != nil {
		return result{}, err
	}
	defer db.drop()
	pool, err := newPool(ctx, db.schema, relayConns, nil)
	if err != nil {
		return result{}, err
	}
	defer pool.Close()
	relays, err := db.startRelays(ctx, pool, batch, nulls())
	if err != nil {
		return result{}, err
	}
	defer func() { err = errors.Join(err, relays.end()) }()
	relays.resume()

	n := outbox.NewNotifier(pool, db.schema)
	relays.group.Go(func() error { return n.Run(relays.run) })
	off := db.writeEvent()
	on := func(ctx context.Context, msg *handler.Message) error {
		err := off(ctx, msg)
		n.Wake()
		return err
	}
	writing := func(handle handleFunc) func(context.Context) (float64, error) {
		return func(ctx context.Context) (float64, error) { return rate(ctx, manyWriters, b.round, fresh, handle) }
	}
	if _, err := rate(relays.run, manyWriters, min(b.round, time.Second), fresh, on); err != nil {
		return result{}, fmt.Errorf("warm up: %w", err)
	}
	r, err = b.pairs(relays.run, side{"on", writing(on)}, side{"off", writing(off)})
	r.details = append(r.details, fmt.Sprintf("%d writers, %d relays listen", manyWriters, instances))
	return r, err
}

// relayWriters compares the latency of writers with and without running relays.
func (b *bench) relayWriters(ctx context.Context) (result, error) {
	db, err := newDatabase(ctx, manyWriters)
	if err != nil {
		return result{}, err
	}
	defer db.drop()
	pool, err := newPool(ctx, db.schema, relayConns, nil)
	if err != nil {
		return result{}, err
	}
	defer pool.Close()
	write := db.writeEvent()
	if _, err := rate(ctx, manyWriters, min(b.round, time.Second), fresh, write); err != nil {
		return result{}, fmt.Errorf("warm up: %w", err)
	}

	// published holds, for each round, the fraction of the written events that were published.
	var published []float64
	alone := func(ctx context.Context) (float64, error) {
		if err := db.exec(ctx, `TRUNCATE outbox`); err != nil {
			return 0, err
		}
		return p99Of(ctx, manyWriters, b.round, write)
	}
	relayed := func(ctx context.Context) (p99 float64, err error) {
		if err := db.exec(ctx, `TRUNCATE outbox`); err != nil {
			return 0, err
		}
		relays, err := db.startRelays(ctx, pool, batch, nulls())
		if err != nil {
			return 0, err
		}
		defer func() { err = errors.Join(err, relays.end()) }()
		relays.resume()
		if p99, err = p99Of(relays.run, manyWriters, b.round, write); err != nil {
			return 0, err
		}
		sent := float64(relays.sent())
		var written float64
		if err := db.pool.QueryRow(ctx, `SELECT count(*)::float8 FROM outbox`).Scan(&written); err != nil {
			return 0, fmt.Errorf("count the written events: %w", err)
		}
		published = append(published, sent/written)
		return p99, nil
	}
	r, err := b.compare(ctx, ratio("%.2f ms"), side{"with relays", relayed}, side{"without", alone})
	if err != nil {
		return result{}, err
	}
	r.details = append(r.details, fmt.Sprintf("p99 of a transaction that writes an event, %d writers at full speed, %d relays published %.0f %% of the events meanwhile",
		manyWriters, instances, 100*median(published)))
	return r, nil
}
