// Package pgtest gives each database test a migrated schema of its own.
package pgtest

import (
	"context"
	"net/url"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

// DB is a schema in the database of SEMEL_TEST_DATABASE_URL, with Semel's tables, all
// empty. When its test ends, it is dropped or emptied for the next test.
type DB struct {
	// Schema is the schema name, for use in a Config.
	Schema string

	// Pool has the schema as its search path, so a test's own tables are
	// created there. It has 10 connections. For more, see [DB.NewPool].
	Pool *pgxpool.Pool

	// URL is the connection string of Pool, for child processes.
	URL string
}

// maxConns is low so that parallel packages do not exhaust the server's
// connections.
const maxConns = 10

// timeout bounds the setup and the cleanup of a test.
const timeout = 2 * time.Minute

// New makes a schema for tb and migrates it. [services.Postgres] finds or starts
// the server.
//
// When the test ends, every connection must be back in its pool and hold no
// advisory locks. Otherwise the test fails.
func New(tb testing.TB) *DB {
	tb.Helper()
	base := services.Postgres(tb)
	s := spares.take()
	tb.Cleanup(func() { require.NoError(tb, spares.release(s)) }) // runs last, after the pools
	ctx, cancel := context.WithTimeout(tb.Context(), timeout)
	defer cancel()
	require.NoError(tb, s.prepare(ctx, base), "prepare a schema in the database that %s names", services.PostgresVariable)

	db := &DB{Schema: s.name, URL: withSettings(base, s.name)}
	db.Pool = db.NewPool(tb, maxConns)
	return db
}

// NewPool returns an additional pool for the schema. It is closed when the test
// ends.
func (db *DB) NewPool(tb testing.TB, maxConns int32) *pgxpool.Pool {
	tb.Helper()
	config, err := pgxpool.ParseConfig(db.URL)
	require.NoError(tb, err)
	config.MaxConns = maxConns
	pool, err := pgxpool.NewWithConfig(context.Background(), config)
	require.NoError(tb, err)
	tb.Cleanup(func() { requireReturned(tb, pool) })
	return pool
}

// withSettings sets search_path and application_name to the schema name, in a
// URL or key=value connection string. The cleanup finds the test's connections
// by application_name.
func withSettings(base, name string) string {
	u, err := url.Parse(base)
	if err != nil || (u.Scheme != "postgres" && u.Scheme != "postgresql") {
		return base + " search_path=" + name + " application_name=" + name
	}
	q := u.Query()
	q.Set("search_path", name)
	q.Set("application_name", name)
	u.RawQuery = q.Encode()
	return u.String()
}
