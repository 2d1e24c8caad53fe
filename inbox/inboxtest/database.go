package inboxtest

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/schema"
)

const (
	workers      = 8 // The inbox of a scenario runs at most this many handlers at once.
	adminConns   = 7 // A database and the six copies of one check are dropped together.
	closeTimeout = 5 * time.Second
	dropTimeout  = 2 * time.Minute
)

// DB is a temporary database with Semel's tables. It is safe for concurrent
// checks, which run one after another.
type DB struct {
	// Pool connects to the database, and during a check to its current copy. All
	// dependencies of the handler must use it; for database/sql, call pgx's
	// stdlib.OpenDBFromPool. Do not use its connection string or its ConnConfig, which
	// name the server's original database. Release all connections before a check.
	Pool *pgxpool.Pool

	name    string                 // name is the database that the checks copy.
	admin   *pgxpool.Pool          // admin connects to the database of the URL, to create and drop the others.
	current atomic.Pointer[string] // current names the database of new connections.

	// expected has a key of type expectedLetter for each call of [ExpectDeadLetter] whose test is still running.
	expected sync.Map

	// checking is a lock: a channel of capacity 1, which the running check fills. It guards created.
	checking chan struct{}
	created  []string // created names the database and its copies, for drop.
}

// Database calls [DatabaseOn] with the server of DATABASE_URL. If that variable
// is not set, the test fails.
func Database(t testing.TB, setup ...string) *DB {
	t.Helper()
	return DatabaseOn(t, os.Getenv("DATABASE_URL"), setup...)
}

// DatabaseOn creates a database on the server of url, and drops it when the test
// ends. It creates Semel's tables and runs the setup scripts. Your own migrations
// may follow, on [DB.Pool].
//
// The role needs the CREATEDB privilege and a direct connection, without a pooler.
// The database named in url is not changed.
func DatabaseOn(t testing.TB, url string, setup ...string) *DB {
	t.Helper()
	db := &DB{name: "inboxtest_" + strings.ToLower(rand.Text()[:12]), checking: make(chan struct{}, 1)}
	if err := db.open(url); err != nil {
		t.Fatalf("inboxtest: %s", err)
	}
	t.Cleanup(func() {
		if err := db.drop(); err != nil {
			t.Errorf("inboxtest: drop database %s: %s", db.name, err)
		}
	})
	if err := db.create(t.Context(), db.name, "template1"); err != nil {
		t.Fatalf("inboxtest: create a database (the role needs CREATEDB): %s", err)
	}
	if _, err := schema.Up(t.Context(), db.Pool, schema.Default, 0); err != nil {
		t.Fatalf("inboxtest: create Semel's tables: %s", err)
	}
	for i, script := range setup {
		if _, err := db.Pool.Exec(t.Context(), script); err != nil {
			t.Fatalf("inboxtest: run setup script %d: %s", i+1, err)
		}
	}
	return db
}

// open builds the pools without connecting.
func (db *DB) open(url string) error {
	if url == "" {
		return errors.New("no server: set DATABASE_URL, or call DatabaseOn(t, embedded.URL(t)) with the module github.com/semel-go/semel/inbox/inboxtest/embedded")
	}
	config, err := pgxpool.ParseConfig(url)
	if err != nil {
		return errors.New("the server's connection string is invalid") // the cause quotes the string
	}
	config.MinConns, config.MinIdleConns, config.MaxConns = 0, 0, adminConns
	db.admin, err = pgxpool.NewWithConfig(context.Background(), config.Copy())
	if err != nil {
		return err
	}

	// The handler's pool connects to the current copy. Its tracer sees each statement, and its sockets can
	// inject faults.
	db.current.Store(&db.name)
	config.MaxConns = workers + 2
	config.BeforeConnect = func(_ context.Context, c *pgx.ConnConfig) error {
		c.Database = *db.current.Load()
		return nil
	}
	config.ConnConfig.Tracer = tracer{}
	dial := config.ConnConfig.DialFunc
	config.ConnConfig.DialFunc = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return &socket{Conn: conn}, nil
	}
	db.Pool, err = pgxpool.NewWithConfig(context.Background(), config)
	return err
}

func (db *DB) create(ctx context.Context, name, template string) error {
	if _, err := db.admin.Exec(ctx, `CREATE DATABASE `+name+` TEMPLATE `+template); err != nil {
		return err
	}
	db.created = append(db.created, name)
	return nil
}

// use points Pool at the named database, and closes its connections to the previous one.
func (db *DB) use(name string) {
	db.current.Store(&name)
	db.Pool.Reset()
}

// useCopy creates a new copy of the database, and points Pool at it.
func (db *DB) useCopy(ctx context.Context) error {
	name := fmt.Sprintf("%s_%d", db.name, len(db.created))
	db.use(name) // first, because a template must have no connections
	if err := db.create(ctx, name, db.name); err != nil {
		return fmt.Errorf("copy the database (release its connections before the check): %w", err)
	}
	return nil
}

// blocked counts the sessions that wait for a lock.
func (db *DB) blocked(ctx context.Context) (n int, err error) {
	const sql = `SELECT count(*) FROM pg_stat_activity WHERE datname = $1 AND wait_event_type = 'Lock'`
	if err := db.admin.QueryRow(ctx, sql, db.current.Load()).Scan(&n); err != nil {
		return 0, fmt.Errorf("count blocked sessions: %w", err)
	}
	return n, nil
}

// drop removes the databases. Each DROP DATABASE waits for a checkpoint of the server, so they run
// concurrently and share one.
func (db *DB) drop() error {
	defer db.admin.Close()
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		db.Pool.Close()
	}()
	select {
	case <-closed:
	case <-time.After(closeTimeout): // a leaked connection must not block the test
	}
	ctx, cancel := context.WithTimeout(context.Background(), dropTimeout)
	defer cancel()
	var group errgroup.Group
	for _, name := range db.created {
		group.Go(func() error {
			_, err := db.admin.Exec(ctx, `DROP DATABASE `+name+` WITH (FORCE)`)
			if err != nil { // an ordinary role cannot force an autovacuum worker to end
				_, err = db.admin.Exec(ctx, `DROP DATABASE `+name)
			}
			return err
		})
	}
	return group.Wait()
}
