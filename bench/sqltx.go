package main

import (
	"context"
	"database/sql"
	"fmt"
	"strconv"

	"github.com/jackc/pgx/v5/stdlib"

	"github.com/semel-go/semel/bench/handwritten"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
)

// sqlTx is like inline, with database/sql on both sides.
func (b *bench) sqlTx(ctx context.Context) (result, error) {
	db, err := newDatabase(ctx, workers)
	if err != nil {
		return result{}, err
	}
	defer db.drop()
	in, err := db.inbox(db.pool, "bench", sqltx.Func(workSQL))
	if err != nil {
		return result{}, err
	}

	// The baseline keeps its own connections open. A second pool below it would favour Semel.
	baseline := stdlib.OpenDB(*db.pool.Config().ConnConfig)
	defer func() { _ = baseline.Close() }()
	baseline.SetMaxIdleConns(workers)
	return b.sameNewMessages(ctx, workers, expect(handler.Processed, in.Process), func(ctx context.Context, msg *handler.Message) error {
		return handleWithStdlib(ctx, baseline, msg)
	})
}

// handleWithStdlib is [handwritten.Consumer.Handle] for database/sql and a new message.
func handleWithStdlib(ctx context.Context, db *sql.DB, msg *handler.Message) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return fmt.Errorf("begin: %w", err)
	}
	defer func() { _ = tx.Rollback() }() // no-op after the commit
	claim, err := tx.ExecContext(ctx, handwritten.Claim, consumerID, msg.ID)
	if err != nil {
		return fmt.Errorf("claim message %q: %w", msg.ID, err)
	}
	if n, _ := claim.RowsAffected(); n == 0 { // stdlib returns no error here
		return errNotFresh
	}
	if err := workSQL(ctx, tx, msg); err != nil {
		return err
	}
	return tx.Commit()
}

// workSQL is work for database/sql.
func workSQL(ctx context.Context, tx *sql.Tx, msg *handler.Message) error {
	account, err := strconv.Atoi(string(msg.Key))
	if err != nil {
		return handler.Permanent(fmt.Errorf("read the account of message %s: %w", msg.ID, err))
	}
	_, err = tx.ExecContext(ctx, updateAccount, account)
	return err
}
