// Package pooler detects a connection pooler that loses prepared statements.
package pooler

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

// ErrLoses marks an error that a pooler has caused by losing a prepared statement.
var ErrLoses = errors.New("a pooler in transaction mode loses prepared statements")

// Remedy tells an operator what to set.
const Remedy = "set max_prepared_statements = 200 in PgBouncer 1.21 or newer, or default_query_exec_mode=cache_describe in the pool's connection string"

// IsBetween reports whether conn leads through a pooler. A pooler announces a
// process id that differs from the session's.
func IsBetween(ctx context.Context, conn *pgx.Conn) (bool, error) {
	var pid uint32
	err := conn.QueryRow(ctx, `SELECT pg_backend_pid()`, pgx.QueryExecModeExec).Scan(&pid)
	return err == nil && pid != conn.PgConn().PID(), err
}

// Try tests whether a pooler keeps prepared statements. It prepares a name on first, prepares the same name
// in an open transaction on second, and then runs the statement on first.
//
// A pooler that does not track statements can fail in two ways, which [Lost] recognises. If second gets the
// server session that first has used, the name exists already. If first gets a new session for its run, the
// name is missing. After an error the caller must close both connections.
func Try(ctx context.Context, first, second *pgx.Conn) error {
	const sql = `SELECT 1`
	name := "semel_check_" + rand.Text()
	if _, err := first.Prepare(ctx, name, sql); err != nil {
		return err
	}
	tx, err := second.Begin(ctx)
	if err != nil {
		return err
	}
	defer tx.Rollback(ctx) //nolint:errcheck // it has no writes
	if _, err := tx.Prepare(ctx, name, sql); err != nil {
		return err
	}
	if _, err := first.Exec(ctx, name); err != nil {
		return err
	}
	return errors.Join(first.Deallocate(ctx, name), second.Deallocate(ctx, name))
}

// Lost reports whether err says that a prepared statement is missing or exists already.
func Lost(err error) bool { return sqlstate.Is(err, sqlstate.NoPrepared, sqlstate.DuplicatePrepared) }

// Explain adds [ErrLoses] and the remedy to err if a pooler has caused it. between
// says whether a pooler is in use: see [IsBetween].
func Explain(err error, between bool) error {
	if !between || !Lost(err) || errors.Is(err, ErrLoses) {
		return err
	}
	return fmt.Errorf("%w: %s: %w", ErrLoses, Remedy, err)
}
