package schema

import (
	"context"
	_ "embed"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

// While a migration waits for the lock of a table, all later users of that table queue behind it. So it
// waits only briefly, steps back, and tries again with a longer wait.
const (
	firstWait = 100 * time.Millisecond

	// longestWait is below the default Grace of package calls, which is the time that the ledger has to record
	// a provider's response. It is above the default deadlock_timeout, after which PostgreSQL cancels autovacuum.
	longestWait = 4 * time.Second

	// patience is the time after which a migration begins no further attempt.
	patience = time.Minute

	// maxNamedHolders limits the sessions that an error names.
	maxNamedHolders = 3
)

//go:embed queries/lock_holders.sql
var lockHoldersSQL string

// boundWaits returns the statement that limits each wait for a lock until the end of the transaction. It
// keeps a lock_timeout that the session has set. It runs after takeLock, because the wait for another
// migration blocks no worker, and needs no limit.
func boundWaits(wait time.Duration) string {
	const statement = `SELECT pg_catalog.set_config('lock_timeout', '%dms', true) WHERE pg_catalog.current_setting('lock_timeout') = '0'`
	return fmt.Sprintf(statement, wait.Milliseconds())
}

// untilUnblocked repeats step while other sessions hold its tables. A session with its own lock_timeout
// gets one attempt.
//
// The attempts are savepoints of tx, so the schema's lock is also held during the pauses. Otherwise
// another replica's migration would fill each pause with its own wait.
func (r *run) untilUnblocked(ctx context.Context, tx pgx.Tx, step stepFunc) (*Migration, error) {
	var hasOwnTimeout bool
	err := tx.QueryRow(ctx, `SELECT pg_catalog.current_setting('lock_timeout') <> '0'`, pgx.QueryExecModeExec).Scan(&hasOwnTimeout)
	if err != nil {
		return nil, fmt.Errorf("read lock_timeout: %w", err)
	}

	// Workers hold locks too, but only a blocker still holds them after a whole attempt.
	var earlier []holder
	if hasOwnTimeout {
		earlier = r.holders(ctx, tx)
	}
	began := time.Now()
	for wait := firstWait; ; wait = min(2*wait, longestWait) {
		m, err := r.attempt(ctx, tx, step, wait)
		if !sqlstate.Is(err, sqlstate.LockTimeout, sqlstate.Deadlock) {
			return m, err
		}
		holders := r.holders(ctx, tx)
		if hasOwnTimeout || time.Since(began)+2*wait > patience {
			return nil, blocked(err, slices.DeleteFunc(holders, func(h holder) bool { return !slices.Contains(earlier, h) }))
		}
		earlier = holders
		if err := pause(ctx, tx, wait); err != nil {
			return nil, fmt.Errorf("wait for another session to release the tables: %w", err)
		}
	}
}

// attempt runs step in a savepoint. After an error it rolls that back, which releases the locks of the tables.
func (r *run) attempt(ctx context.Context, tx pgx.Tx, step stepFunc, wait time.Duration) (m *Migration, err error) {
	savepoint, err := tx.Begin(ctx)
	if err != nil {
		return nil, fmt.Errorf("set a savepoint: %w", err)
	}
	defer rollback(ctx, savepoint, &err)
	if _, err = savepoint.Exec(ctx, boundWaits(wait)); err != nil {
		return nil, fmt.Errorf("set lock_timeout: %w", err)
	}
	if m, err = step(r, ctx, savepoint); m == nil || err != nil {
		return nil, err
	}
	if err = savepoint.Commit(ctx); err != nil {
		return nil, fmt.Errorf("release the savepoint of migration %d: %w", m.Version, err)
	}
	return m, nil
}

// pause gives the workers twice the time of a wait to catch up. The server sleeps, because it may end a
// session that is idle in a transaction. It sleeps in two statements, so that a statement_timeout which has
// allowed the wait also allows the pause.
func pause(ctx context.Context, tx pgx.Tx, wait time.Duration) error {
	for range 2 {
		if _, err := tx.Exec(ctx, `SELECT pg_catalog.pg_sleep($1)`, pgx.QueryExecModeExec, wait.Seconds()); err != nil {
			return err
		}
	}
	return nil
}

// holder is another transaction that holds a lock in the schema.
type holder struct {
	transaction       string
	pid               int // pid is 0 for a prepared transaction.
	application, role string
}

func (h holder) String() string {
	if h.pid == 0 {
		return "a prepared transaction"
	}
	return fmt.Sprintf("session %d (application %q, role %q)", h.pid, h.application, h.role)
}

// holders returns the transactions that hold locks in the schema. They only improve an error, so it
// returns none if the role may not read them.
func (r *run) holders(ctx context.Context, tx pgx.Tx) []holder {
	var holders []holder
	_ = pgx.BeginFunc(ctx, tx, func(savepoint pgx.Tx) error {
		// A transaction otherwise keeps its first view of pg_stat_activity.
		if _, err := savepoint.Exec(ctx, `SELECT pg_catalog.pg_stat_clear_snapshot()`); err != nil {
			return err
		}
		rows, _ := savepoint.Query(ctx, lockHoldersSQL, pgx.QueryExecModeExec, r.schemaName) // ForEachRow returns the error
		var h holder
		_, err := pgx.ForEachRow(rows, []any{&h.transaction, &h.pid, &h.application, &h.role}, func() error {
			holders = append(holders, h)
			return nil
		})
		return err
	})
	return holders
}

// blocked returns the error of a migration that has given up.
func blocked(err error, holders []holder) error {
	err = &withoutAdviceError{err: err}
	if len(holders) == 0 {
		return fmt.Errorf("%w: other transactions use the tables: migrate again when the database is less busy", err)
	}
	var names []string
	for _, h := range holders[:min(len(holders), maxNamedHolders)] {
		names = append(names, h.String())
	}
	if more := len(holders) - len(names); more > 0 {
		names = append(names, strconv.Itoa(more)+" more")
	}
	return fmt.Errorf("%w: the tables are held by %s: migrate again when they are free", err, strings.Join(names, ", "))
}

// withoutAdviceError removes the advice from the error that migrations 9, 11 and 28 raise themselves. A higher
// lock_timeout would stall the workers for longer, but released migrations never change.
type withoutAdviceError struct{ err error }

func (e *withoutAdviceError) Error() string {
	return strings.Replace(e.err.Error(), ": migrate again, or set a higher lock_timeout", "", 1)
}

func (e *withoutAdviceError) Unwrap() error { return e.err }
