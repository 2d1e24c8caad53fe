package main

import (
	"context"
	"fmt"
	"runtime"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/testkit/pgtest"
)

// allocsMessages is the number of messages in a round of engine.allocs.
const allocsMessages = 5000

// allocs counts the engine's own allocations: those of Process, minus those of
// pgx sending the same statements in the same round trips.
func (b *bench) allocs(ctx context.Context) (result, error) {
	db, err := newDatabase(ctx, 1)
	if err != nil {
		return result{}, err
	}
	defer db.drop()
	in, err := db.inbox(db.pool, "bench", work)
	if err != nil {
		return result{}, err
	}
	engine := expect(handler.Processed, in.Process)
	claim, err := db.claimStatement(ctx)
	if err != nil {
		return result{}, err
	}
	bare := (&bareSequence{pool: db.pool, claim: claim}).handle

	for _, handle := range activeSides(b, engine, bare) { // prepares the statements
		if _, err := allocsPerMessage(ctx, 100, handle); err != nil {
			return result{}, fmt.Errorf("warm up: %w", err)
		}
	}
	n := allocsMessages
	if b.server != nil {
		n /= 5 // a ratio of totals needs less precision than their difference
	}
	counted := func(name string, handle handleFunc) side {
		return side{name, func(ctx context.Context) (float64, error) { return allocsPerMessage(ctx, n, handle) }}
	}
	c := difference("%.1f per message")
	c.digits = 1
	return b.compare(ctx, c, counted("Process", engine), counted("the bare pgx sequence", bare))
}

// allocsPerMessage handles n messages sequentially and returns the mean number
// of allocations. Creating the messages is not counted.
func allocsPerMessage(ctx context.Context, n int, handle handleFunc) (float64, error) {
	msgs := newMessages(n)
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	for _, msg := range msgs {
		if err := handle(ctx, msg); err != nil {
			return 0, err
		}
	}
	runtime.ReadMemStats(&after)
	return float64(after.Mallocs-before.Mallocs) / float64(n), nil
}

// bareSequence sends the engine's statements with pgx alone: BEGIN with the
// claim, the handler's update, COMMIT. It checks no results.
type bareSequence struct {
	pool  *pgxpool.Pool
	claim string
	xid   uint64 // xid and stamp receive the result of the claim
	stamp int64
}

// Arguments of the claim that are the same for every message.
var (
	bareConsumer    = dedup.ConsumerID("bench")
	bareFingerprint = pgtype.Int8{Int64: 1, Valid: true}
	bareOutcome     = int16(handler.Processed)
)

func (s *bareSequence) handle(ctx context.Context, msg *handler.Message) error {
	conn, err := s.pool.Acquire(ctx)
	if err != nil {
		return err
	}
	defer conn.Release()
	b := &pgx.Batch{}
	b.BeginTx(pgx.TxOptions{})
	id := dedup.MessageID(msg.ID)
	b.Queue(s.claim, bareConsumer, id, bareFingerprint, msgrow.IDText(msg.ID, id), bareOutcome, "2000", "35000", nil)
	results := conn.Conn().SendBatch(ctx, b)
	tx := results.Tx()
	_, _ = results.Exec() // BEGIN; Close returns the errors
	_ = results.QueryRow().Scan(nil, nil, &s.xid, &s.stamp, nil, nil)
	if err := results.Close(); err != nil {
		return err
	}
	if err := work(ctx, tx, msg); err != nil {
		return err
	}
	return tx.Commit(ctx)
}

// claimStatement returns the SQL of the engine's claim. It watches a message, so that it works with any revision.
func (db *database) claimStatement(ctx context.Context) (claim string, err error) {
	config := db.pool.Config()
	config.ConnConfig.Tracer = pgtest.Tracer{BeforeBatch: func(batch []pgtest.Statement) {
		if len(batch) == 2 && batch[0].SQL == "begin" {
			claim = batch[1].SQL
		}
	}}
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return "", err
	}
	defer pool.Close()
	in, err := db.inbox(pool, "bench", func(context.Context, pgx.Tx, *handler.Message) error { return nil })
	if err != nil {
		return "", err
	}
	if _, err := in.Process(ctx, &handler.Message{ID: newID()}); err != nil {
		return "", err
	}
	return claim, nil
}
