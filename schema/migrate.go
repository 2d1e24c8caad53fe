package schema

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/postgres/pgscan"
)

// DB begins transactions. *pgxpool.Pool and *pgx.Conn implement it.
type DB interface {
	Begin(ctx context.Context) (pgx.Tx, error)
}

// These statements maintain the schema_migrations table, which has a row for each applied migration. A
// migration takes the lock first, so that its reads see the commits of the previous holder. The existence
// checks use the catalog, which every role may read, to distinguish a missing table from a missing privilege.
//
// Queries run with pgx.QueryExecModeExec, which leaves no prepared statement on the connection. Behind
// PgBouncer in transaction mode, the next transaction may get another connection.
const (
	readCommitted = `SET TRANSACTION ISOLATION LEVEL READ COMMITTED`
	takeLock      = `SELECT pg_catalog.pg_advisory_xact_lock($1)`
	tableExists   = `SELECT count(*) FROM pg_catalog.pg_class AS c JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace WHERE n.nspname = $1 AND c.relname = 'schema_migrations'`
	tableFiltered = tableExists + ` AND pg_catalog.row_security_active(c.oid)`
	listApplied   = `SELECT version, name, oldest_binary, timestamptz_send(applied_at) FROM semel.schema_migrations ORDER BY version`
	recordUp      = `INSERT INTO semel.schema_migrations (version, name, oldest_binary) VALUES ($1, $2, $3)`
	recordDown    = `DELETE FROM semel.schema_migrations WHERE version = $1`
)

// cleanupTimeout limits a rollback, which also runs after the caller's context has ended.
const cleanupTimeout = 5 * time.Second

// Up applies the missing migrations up to target, or all of them if target is 0, and returns them.
// With a semel.Service, you can set Config.Migrate instead. Each migration runs in its own
// transaction. Up creates the schema if necessary. It refuses to create the schema if the role has
// the same name and its search_path begins with "$user", because the role's own tables would then
// be created there.
//
// While a migration waits for the lock of a table, the table's other users wait too. So it steps back after
// 100 ms, and tries again with waits that grow to 4 seconds. After a minute it is rolled back, and the error
// names the sessions that hold the tables. If the session has its own lock_timeout, a migration waits
// once, for that time.
func Up(ctx context.Context, db DB, schemaName string, target int) ([]Migration, error) {
	if target == 0 {
		target = Version
	}
	return migrate(ctx, db, schemaName, target, (*run).up)
}

// Down reverts the migrations above target, newest first, and returns them.
// Each runs in its own transaction. Target 0 drops all tables and their data,
// and leaves the empty schema. Down waits for locks as [Up] does.
func Down(ctx context.Context, db DB, schemaName string, target int) ([]Migration, error) {
	return migrate(ctx, db, schemaName, target, (*run).down)
}

// run is one call of [Up] or [Down].
type run struct {
	schemaName string
	target     int
	known      []Migration // known has the embedded migrations. Version n has the index n-1.
}

// stepFunc is [run.up] or [run.down].
type stepFunc func(*run, context.Context, pgx.Tx) (*Migration, error)

// migrate repeats step until that returns no migration. Each step has its own transaction.
func migrate(ctx context.Context, db DB, schemaName string, target int, step stepFunc) ([]Migration, error) {
	if err := CheckName(schemaName); err != nil {
		return nil, err
	}
	if target < 0 || target > Version {
		return nil, fmt.Errorf("migrate schema %s to version %d: this program knows versions 0 to %d", quote(schemaName), target, Version)
	}
	known, err := embedded()
	if err != nil {
		return nil, err
	}
	r := &run{schemaName: orDefault(schemaName), target: target, known: known}
	var done []Migration
	for {
		m, err := r.locked(ctx, db, step)
		if err != nil {
			return done, fmt.Errorf("migrate schema %s: %w", quote(schemaName), err)
		}
		if m == nil {
			return done, nil
		}
		done = append(done, *m)
	}
}

// locked runs step in a transaction that holds the schema's lock.
func (r *run) locked(ctx context.Context, db DB, step stepFunc) (m *Migration, err error) {
	tx, err := db.Begin(ctx)
	if err != nil {
		return nil, fmt.Errorf("begin: %w", err)
	}
	defer rollback(ctx, tx, &err)

	// At a higher isolation level, the transaction would keep a snapshot from before its wait for the
	// lock, and would miss the previous holder's commit.
	if _, err = tx.Exec(ctx, readCommitted); err != nil {
		return nil, err
	}
	if _, err = tx.Exec(ctx, takeLock, pgx.QueryExecModeExec, lockKey(r.schemaName)); err != nil {
		return nil, fmt.Errorf("wait for other migrations: %w", err)
	}
	m, err = r.untilUnblocked(ctx, tx, step)
	if m == nil || err != nil {
		return nil, err
	}
	if err = tx.Commit(ctx); err != nil {
		return nil, fmt.Errorf("commit migration %d: %w", m.Version, err)
	}
	return m, nil
}

// up applies the next migration. It returns nil if there is none.
func (r *run) up(ctx context.Context, tx pgx.Tx) (*Migration, error) {
	applied, err := readApplied(ctx, tx, r.schemaName)
	if err != nil {
		return nil, err
	}
	next := newest(applied) + 1
	if next > r.target {
		return nil, nil
	}
	if next == 1 {
		if _, err := tx.Exec(ctx, createSchema(r.schemaName)); err != nil {
			return nil, explain("create the schema", err, "let a DBA create it with this role as its owner, or run the output of `semel migrate print`")
		}
	}
	m := r.known[next-1]
	remedy := "run it as a role that may create tables there, or let a DBA run the output of `semel migrate print`"
	if _, err := tx.Exec(ctx, Qualify(m.up, r.schemaName)); err != nil {
		return nil, explain(fmt.Sprintf("apply migration %d (%s)", m.Version, m.Name), err, remedy)
	}
	if _, err := tx.Exec(ctx, Qualify(recordUp, r.schemaName), pgx.QueryExecModeExec, m.Version, m.Name, m.OldestBinary); err != nil {
		return nil, explain(fmt.Sprintf("record migration %d (%s)", m.Version, m.Name), err, remedy)
	}
	return &m, nil
}

// down reverts the newest migration. It returns nil if none is above the
// target.
func (r *run) down(ctx context.Context, tx pgx.Tx) (*Migration, error) {
	applied, err := readApplied(ctx, tx, r.schemaName)
	if err != nil {
		return nil, err
	}
	last := newest(applied)
	if last <= r.target {
		return nil, nil
	}
	if last > len(r.known) {
		return nil, fmt.Errorf("it is at version %d, and this program can only revert versions up to %d: use the newer program", last, len(r.known))
	}
	m := r.known[last-1]
	remedy := "run it as the owner of the tables, or let a DBA run the output of `semel migrate print -down`"
	if _, err := tx.Exec(ctx, Qualify(recordDown, r.schemaName), pgx.QueryExecModeExec, m.Version); err != nil {
		return nil, explain(fmt.Sprintf("delete the record of migration %d (%s)", m.Version, m.Name), err, remedy)
	}
	if _, err := tx.Exec(ctx, Qualify(m.down, r.schemaName)); err != nil {
		return nil, explain(fmt.Sprintf("revert migration %d (%s)", m.Version, m.Name), err, remedy)
	}
	return &m, nil
}

// readApplied returns the migrations that were applied, oldest first.
func readApplied(ctx context.Context, tx pgx.Tx, schemaName string) ([]Migration, error) {
	exists, err := found(ctx, tx, tableExists, orDefault(schemaName))
	if err != nil || !exists {
		return nil, err
	}
	rows, err := tx.Query(ctx, Qualify(listApplied, schemaName), pgx.QueryExecModeExec)
	var applied []Migration
	if err == nil {
		applied, err = pgx.CollectRows(rows, func(row pgx.CollectableRow) (Migration, error) {
			m := Migration{Applied: true}
			var at pgtype.Timestamptz // an infinite value must not prevent startup
			err := row.Scan(&m.Version, &m.Name, &m.OldestBinary, pgscan.Time(&at))
			m.AppliedAt = at.Time
			return m, err
		})
	}
	if err != nil {
		return nil, explain("read applied migrations", err,
			fmt.Sprintf("run the output of `semel migrate grants`, or at least GRANT USAGE ON SCHEMA %[1]s and SELECT ON %[1]s.schema_migrations to the role", quote(schemaName)))
	}
	if len(applied) == 0 {
		return nil, explainEmpty(ctx, tx, schemaName)
	}
	return applied, nil
}

// explainEmpty returns the error for an empty table of migrations. The first migration
// creates that table together with a row, so the rows are hidden or were not copied.
func explainEmpty(ctx context.Context, tx pgx.Tx, schemaName string) error {
	filtered, err := found(ctx, tx, tableFiltered, orDefault(schemaName))
	if err != nil {
		return err
	}
	if !filtered {
		return fmt.Errorf("%w, or its version is unknown: the table schema_migrations is empty, as after pg_dump --schema-only: "+
			"copy the rows of schema_migrations and relay_leases from the dumped database, "+
			"or leave Semel's schema out of the dump and run `semel migrate up%s`", ErrOutdated, schemaFlag(schemaName))
	}
	return fmt.Errorf("read applied migrations: %w: row security hides the rows of %s.schema_migrations from it: "+
		"disable row security on Semel's tables, or add policies that admit this role", ErrForbidden, quote(schemaName))
}

// found runs one of the counting queries above for a schema's name, and reports whether it counted a row.
func found(ctx context.Context, tx pgx.Tx, sql, name string) (bool, error) {
	var n int
	if err := tx.QueryRow(ctx, sql, pgx.QueryExecModeExec, name).Scan(&n); err != nil {
		return false, fmt.Errorf("query the catalog: %w", err)
	}
	return n > 0, nil
}

func newest(applied []Migration) int {
	if len(applied) == 0 {
		return 0
	}
	return applied[len(applied)-1].Version
}

// lockKey is the advisory lock of a schema's migrations.
func lockKey(schemaName string) int64 {
	sum := sha256.Sum256([]byte("semel migrations of schema " + orDefault(schemaName)))
	return int64(binary.BigEndian.Uint64(sum[:8]))
}

// rollback ends a transaction that was not committed, also after ctx ended. It stores its own failure in
// *err, unless that has an error already.
func rollback(ctx context.Context, tx pgx.Tx, err *error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	if failed := tx.Rollback(ctx); failed != nil && !errors.Is(failed, pgx.ErrTxClosed) && *err == nil {
		*err = fmt.Errorf("roll back: %w", failed)
	}
}
