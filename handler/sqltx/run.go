package sqltx

import (
	"context"
	"database/sql"
	"strings"

	"github.com/semel-go/semel/internal/txscope"
)

// Run replaces a repository's BeginTx, Commit and Rollback. If ctx has a transaction for db, as in a handler,
// Run calls work in a savepoint, whose writes commit only with that transaction. Otherwise it calls work in
// a new transaction of db. It is safe for concurrent use, but a transaction is not.
//
// work must not end tx. Its context has tx for [From] and for further calls of Run, until work returns.
// If work fails or panics, or ctx ends, Run undoes its writes and drops its callbacks of
// [handler.Cause.AfterCommit]. Otherwise those run after the commit of the outermost transaction.
// In a new transaction, work has a Cause of its own, so its Keep and End do not reach a handler.
// Run cannot see the commit of your own transaction from [With], so there the callbacks run when Run succeeds.
// In a [handler.BatchFunc], call [handler.ContextOf] before Run, or a failed Run keeps that message's callbacks.
//
// opts may be nil. A savepoint can be read-only, but it cannot change the isolation level. So Run
// fails if opts asks for a stricter level than the transaction has.
//
// Run returns the error of work unchanged. It fails without calling work in the cases that [From] lists.
// Such a refusal, or that of opts, also fails the attempt of a handler.
func Run(ctx context.Context, db *sql.DB, opts *sql.TxOptions, work func(ctx context.Context, tx *sql.Tx) error) error {
	begin := beginner{db: db}
	if opts != nil {
		begin.opts = *opts
	}
	return scopes().Run(ctx, db, begin, work)
}

type unit = txscope.Unit[*sql.Tx]

type beginner struct {
	db   *sql.DB
	opts sql.TxOptions
}

// Transaction implements [txscope.Beginner].
func (b beginner) Transaction(ctx context.Context) (unit, error) {
	tx, err := b.db.BeginTx(ctx, &b.opts)
	if err != nil {
		return unit{}, err
	}
	return unit{Tx: tx, Commit: tx.Commit, Undo: func() { _ = tx.Rollback() }}, nil
}

// Savepoint implements [txscope.Beginner].
func (b beginner) Savepoint(ctx context.Context, tx *sql.Tx) (unit, error) {
	read := func(query string, result *string) error { return tx.QueryRowContext(ctx, query).Scan(result) }
	if err := txscope.CheckIsolation(ctx, levelName(b.opts.Isolation), read); err != nil {
		return unit{}, err
	}
	exec := func(statement string) error {
		_, err := tx.ExecContext(ctx, statement)
		return err
	}
	if err := exec("SAVEPOINT sqltx"); err != nil {
		return unit{}, err
	}
	if b.opts.ReadOnly {
		if err := exec("SET TRANSACTION READ ONLY"); err != nil { // it ends with the savepoint
			undoSavepoint(tx)
			return unit{}, err
		}
	}
	return unit{Tx: tx, Commit: func() error { return exec("RELEASE sqltx") }, Undo: func() { undoSavepoint(tx) }}, nil
}

// undoSavepoint takes no context, because it must also run after a cancellation.
func undoSavepoint(tx *sql.Tx) {
	_, err := tx.Exec("ROLLBACK TO sqltx") //nolint:noctx // see above
	if err == nil {
		_, err = tx.Exec("RELEASE sqltx") //nolint:noctx // the name then means the enclosing savepoint again
	}
	if err != nil {
		_ = tx.Rollback() // the failed writes must never be committed
	}
}

// levelName returns PostgreSQL's name for level.
func levelName(level sql.IsolationLevel) string {
	if level == sql.LevelDefault {
		return ""
	}
	if level == sql.LevelSnapshot {
		level = sql.LevelRepeatableRead
	}
	return strings.ToLower(level.String())
}
