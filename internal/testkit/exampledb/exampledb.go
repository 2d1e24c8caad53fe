// Package exampledb gives an Example its own database. Examples use the default
// schema, which is shared in the test database. They cannot use package pgtest,
// because they have no testing.TB.
package exampledb

import (
	"context"
	"crypto/rand"
	"fmt"
	"log"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

// timeout bounds each operation, with a margin for busy machines.
const timeout = 3 * time.Minute

// Open creates a database on the server of [services.PostgresURL], and returns a
// pool for it. The database has Semel's tables and a table orders, in which
// order 42 is NEW. done closes the pool and drops the database.
//
// An Example cannot return an error, so errors terminate the program.
func Open() (pool *pgxpool.Pool, done func()) {
	base, err := services.PostgresURL()
	must(err)
	name := pgx.Identifier{"semel_example_" + strings.ToLower(rand.Text()[:16])}
	must(execAdmin(base, "CREATE DATABASE "+name.Sanitize()+" ENCODING 'UTF8' TEMPLATE template0"))
	done = func() {
		if pool != nil {
			pool.Close()
		}
		must(execAdmin(base, "DROP DATABASE "+name.Sanitize()+" WITH (FORCE)"))
	}
	pool, err = connect(base, name[0])
	if err != nil {
		done()
		must(err)
	}
	return pool, done
}

// Status returns the status of an order.
func Status(pool *pgxpool.Pool, order int64) string {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	var status string
	must(pool.QueryRow(ctx, `SELECT status FROM orders WHERE id = $1`, order).Scan(&status))
	return status
}

// Await blocks until the order has the given status.
func Await(pool *pgxpool.Pool, order int64, status string) {
	deadline := time.After(timeout)
	for Status(pool, order) != status {
		select {
		case <-time.After(10 * time.Millisecond):
		case <-deadline:
			must(fmt.Errorf("wait for order %d to be %s: it is %s after %s", order, status, Status(pool, order), timeout))
		}
	}
}

// connect opens a pool for an empty database and creates the tables.
func connect(base, database string) (*pgxpool.Pool, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	config, err := pgxpool.ParseConfig(base)
	if err != nil {
		return nil, err
	}
	config.ConnConfig.Database = database
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return nil, err
	}
	if _, err = schema.Up(ctx, pool, schema.Default, 0); err == nil {
		_, err = pool.Exec(ctx, `CREATE TABLE orders AS SELECT 42::bigint AS id, 'NEW' AS status`)
	}
	if err != nil {
		pool.Close()
		return nil, err
	}
	return pool, nil
}

// execAdmin runs a statement in the test database.
func execAdmin(base, sql string) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	conn, err := pgx.Connect(ctx, base)
	if err != nil {
		return err
	}
	defer conn.Close(ctx) //nolint:errcheck // the statement has finished
	_, err = conn.Exec(ctx, sql)
	return err
}

func must(err error) {
	if err != nil {
		log.Fatalf("example database: %v (to skip examples: go test -skip ^Example)", err)
	}
}
