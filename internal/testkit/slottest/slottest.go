// Package slottest gives tests of logical replication a database of their own.
// There they do not see the slots and publications of other tests.
package slottest

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

// A new slot waits for the open transactions of all other tests.
const (
	deadline = 3 * time.Minute
	tick     = 50 * time.Millisecond
)

// DB is a database with Semel's tables in the default schema. It is dropped with
// its slots when its test ends. It is safe for concurrent use.
type DB struct {
	*pgtest.DB

	// Name is the name of the database. It is unique, so it can also name a slot.
	Name string
}

// New creates the database on the shared server, which needs wal_level=logical.
func New(tb testing.TB) *DB {
	tb.Helper()
	return NewOn(tb, services.Postgres(tb))
}

// NewOn creates the database on the server with the connection string base.
func NewOn(tb testing.TB, base string) *DB {
	tb.Helper()
	ctx := context.WithoutCancel(tb.Context())
	admin, err := pgxpool.New(ctx, base)
	require.NoError(tb, err)
	tb.Cleanup(admin.Close)
	var level string
	require.NoError(tb, admin.QueryRow(ctx, `SHOW wal_level`).Scan(&level))
	if level != "logical" {
		services.Missing(tb, "the server has wal_level below logical: nothing can be decoded")
	}

	name := "semel_test_" + strings.ToLower(rand.Text()[:20])
	_, err = admin.Exec(ctx, `CREATE DATABASE `+name+` ENCODING 'UTF8' TEMPLATE template0`)
	require.NoError(tb, err)
	tb.Cleanup(func() {
		admin.Reset()            // the test may have restarted its server
		retry(tb, func() error { // an active slot prevents the drop
			_, err := admin.Exec(ctx, `SELECT pg_terminate_backend(active_pid) FROM pg_replication_slots WHERE database = $1 AND active`, name)
			if err == nil {
				_, err = admin.Exec(ctx, `DROP DATABASE `+name+` WITH (FORCE)`)
			}
			return err
		}, "55006")
	})

	db := &DB{DB: &pgtest.DB{Schema: schema.Default, URL: base + " dbname=" + name}, Name: name}
	if u, err := url.Parse(base); err == nil && u.Scheme != "" {
		u.Path = "/" + name
		db.URL = u.String()
	}
	db.Pool = db.NewPool(tb, 5)
	_, err = schema.Up(ctx, db.Pool, db.Schema, 0)
	require.NoError(tb, err)
	return db
}

// Exec runs a statement. It repeats the statement while all slots of the server
// are in use, and after an internal error of a new slot during concurrent DDL.
func (db *DB) Exec(tb testing.TB, sql string, args ...any) {
	tb.Helper()
	retry(tb, func() error {
		_, err := db.Pool.Exec(context.WithoutCancel(tb.Context()), sql, args...)
		return err
	}, "53400", "XX000")
}

// Publish creates a publication of the inserts into the outbox, named like the database.
func (db *DB) Publish(tb testing.TB) {
	tb.Helper()
	db.Exec(tb, `CREATE PUBLICATION `+db.Name+` FOR TABLE semel.outbox WITH (publish = 'insert')`)
}

// CreateSlot creates a slot that is named like the database.
func (db *DB) CreateSlot(tb testing.TB) {
	tb.Helper()
	db.Exec(tb, `SELECT pg_create_logical_replication_slot($1, 'pgoutput')`, db.Name)
}

// SetStart sets the start time of the slot. It waits until the time is
// visible, because PostgreSQL 14 applies it asynchronously.
func (db *DB) SetStart(tb testing.TB) {
	tb.Helper()
	var before string
	require.NoError(tb, db.Pool.QueryRow(tb.Context(), `SELECT clock_timestamp()::text`).Scan(&before))
	db.Exec(tb, `SELECT pg_stat_reset_replication_slot($1)`, db.Name)
	testkit.AwaitWithin(tb, "the slot's start time", deadline, func() (set bool) {
		err := db.Pool.QueryRow(tb.Context(), `SELECT stats_reset >= $2::text::timestamptz FROM pg_stat_replication_slots WHERE slot_name = $1`, db.Name, before).Scan(&set)
		return err == nil && set
	})
}

// Confirm writes a heartbeat and moves the slot past it, as its reader would.
func (db *DB) Confirm(ctx context.Context) error {
	_, err := db.Pool.Exec(ctx, `SELECT pg_logical_emit_message(true, 'semel', '')`)
	if err == nil {
		_, err = db.Pool.Exec(ctx, `SELECT pg_replication_slot_advance($1, pg_current_wal_lsn())`, db.Name)
	}
	return err
}

// Reader is a replication connection that streams the slot. It ignores the stream.
type Reader struct {
	db   *DB
	conn *pgconn.PgConn
}

// Connect makes the slot active until the test ends. The reader confirms nothing by itself.
func (db *DB) Connect(tb testing.TB) *Reader {
	tb.Helper()
	config := db.Pool.Config().ConnConfig.Config
	config.RuntimeParams = map[string]string{"replication": "database", "wal_sender_timeout": "0"}
	conn, err := pgconn.ConnectConfig(tb.Context(), &config)
	require.NoError(tb, err)
	tb.Cleanup(func() { _ = conn.Conn().Close() })
	conn.Exec(context.WithoutCancel(tb.Context()), `START_REPLICATION SLOT `+db.Name+` LOGICAL 0/0 (proto_version '1', publication_names '`+db.Name+`')`)
	db.AwaitSlot(tb, `active`)
	return &Reader{db: db, conn: conn}
}

// Confirm writes a heartbeat and confirms the position after it.
func (r *Reader) Confirm(tb testing.TB) {
	tb.Helper()
	var position uint64
	heartbeat := r.db.Pool.QueryRow(tb.Context(), `SELECT (pg_logical_emit_message(true, 'semel', '') - '0/0')::bigint`)
	require.NoError(tb, heartbeat.Scan(&position))
	r.confirm(tb, position)
}

func (r *Reader) confirm(tb testing.TB, position uint64) {
	tb.Helper()
	update := []byte{'r'}
	for range 3 { // written, flushed, applied
		update = binary.BigEndian.AppendUint64(update, position)
	}
	r.conn.Frontend().Send(&pgproto3.CopyData{Data: append(update, make([]byte, 9)...)}) // no time, no reply
	require.NoError(tb, r.conn.Frontend().Flush())
	r.db.AwaitSlot(tb, fmt.Sprintf(`confirmed_flush_lsn - '0/0' >= %d`, position))
}

// Close ends the connection, and waits until the slot is inactive.
func (r *Reader) Close(tb testing.TB) {
	tb.Helper()
	require.NoError(tb, r.conn.Conn().Close())
	r.db.AwaitSlot(tb, `NOT active`)
}

// ConfirmAhead confirms a position far after the end of the WAL, like a reader with
// the offsets of another server. pg_replication_slot_advance refuses to do that.
func (db *DB) ConfirmAhead(tb testing.TB) {
	tb.Helper()
	reader := db.Connect(tb)
	reader.confirm(tb, 1<<60)
	reader.Close(tb)
}

// AwaitSlot waits until the slot's row in pg_replication_slots meets an SQL condition.
func (db *DB) AwaitSlot(tb testing.TB, condition string) {
	tb.Helper()
	testkit.AwaitWithin(tb, "a slot with "+condition, deadline, func() (ok bool) {
		err := db.Pool.QueryRow(tb.Context(), `SELECT `+condition+` FROM pg_replication_slots WHERE slot_name = $1`, db.Name).Scan(&ok)
		return err == nil && ok
	})
}

// retry repeats do while it fails with one of the SQLSTATE codes.
func retry(tb testing.TB, do func() error, codes ...string) {
	tb.Helper()
	err := do()
	for began := time.Now(); sqlstate.Is(err, codes...) && time.Since(began) < deadline; err = do() {
		time.Sleep(tick)
	}
	require.NoError(tb, err)
}
