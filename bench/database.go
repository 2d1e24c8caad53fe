package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/bench/handwritten"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/schema"
)

const databaseVariable = "SEMEL_TEST_DATABASE_URL"

// database is the schema of one benchmark. Both sides share its pool, and so
// the connections and the statement cache.
type database struct {
	pool   *pgxpool.Pool
	schema string
	// engine is the engine of the relays that start next.
	engine relayEngine

	// expected counts the effects that the rounds must have had so far. See [database.checked].
	expected atomic.Int64
	// consumers counts the calls of [database.nextConsumer].
	consumers atomic.Int32
}

// dialFunc opens the connections of a pool.
type dialFunc = pgconn.DialFunc

// newDatabase creates a schema with Semel's tables, the baseline's tables and
// the accounts. The pool is sized for n workers.
func newDatabase(ctx context.Context, n int) (*database, error) {
	db := &database{schema: "semel_bench_" + strings.ToLower(rand.Text()[:12]), engine: pollingEngine()}
	var err error
	db.pool, err = newPool(ctx, db.schema, n, nil)
	if err != nil {
		return nil, err
	}
	if err := db.fill(ctx); err != nil {
		db.drop()
		return nil, fmt.Errorf("prepare schema %s: %w", db.schema, err)
	}
	return db, nil
}

// newPool returns a pool for n workers, plus the two connections that an inbox
// reserves.
func newPool(ctx context.Context, schemaName string, n int, dial dialFunc) (*pgxpool.Pool, error) {
	config, err := databaseConfig()
	if err != nil {
		return nil, err
	}
	config.MaxConns = int32(n) + 2
	config.ConnConfig.RuntimeParams["search_path"] = schemaName
	if dial != nil {
		config.ConnConfig.DialFunc = dial
	}
	return pgxpool.NewWithConfig(ctx, config)
}

func databaseConfig() (*pgxpool.Config, error) {
	url := os.Getenv(databaseVariable)
	if url == "" {
		return nil, fmt.Errorf("%s is not set: use make bench, or set it to the URL of a PostgreSQL database", databaseVariable)
	}
	config, err := pgxpool.ParseConfig(url)
	if err != nil { // the error text may contain the password
		return nil, fmt.Errorf("read %s: invalid connection string", databaseVariable)
	}
	return config, nil
}

func (db *database) fill(ctx context.Context) error {
	if _, err := schema.Up(ctx, db.pool, db.schema, 0); err != nil {
		return err
	}
	for _, statement := range []string{
		handwritten.Table,
		handwritten.OutboxTable,
		handwritten.WebhookTable,
		handwritten.RequestTable,
		handwritten.LedgerTable,
		`CREATE TABLE postings (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, account int NOT NULL, kind text NOT NULL, balance_before bigint NOT NULL)`,
		`CREATE TABLE accounts (id int PRIMARY KEY, balance bigint NOT NULL)`,
		fmt.Sprintf(`INSERT INTO accounts SELECT n, 0 FROM generate_series(1, %d) AS n`, accounts),
		`VACUUM ANALYZE accounts`,
	} {
		if _, err := db.pool.Exec(ctx, statement); err != nil {
			return err
		}
	}
	return nil
}

// drop removes the schema and closes the pool, even after cancellation.
func (db *database) drop() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	// The publication of the replication engine would outlive the schema.
	var publication string
	if db.pool.QueryRow(ctx, `SELECT pubname FROM pg_publication_tables WHERE schemaname = $1 AND pubname LIKE 'semel\_relay\_%'`, db.schema).Scan(&publication) == nil {
		_, _ = db.pool.Exec(ctx, `DROP PUBLICATION `+pgx.Identifier{publication}.Sanitize())
	}
	_, _ = db.pool.Exec(ctx, `DROP SCHEMA IF EXISTS `+pgx.Identifier{db.schema}.Sanitize()+` CASCADE`)
	db.pool.Close()
}

// inbox returns an inbox with the default configuration.
func (db *database) inbox(pool *pgxpool.Pool, consumer string, h handler.Func) (*inbox.Inbox, error) {
	return inbox.New(pool, consumer, h, inbox.Config{Schema: db.schema, Logger: silent()})
}

// silent returns a logger that keeps log lines out of the results.
func silent() *slog.Logger { return slog.New(slog.DiscardHandler) }

// serverSettings describes the server settings that affect the rates most.
func serverSettings(ctx context.Context) (string, error) {
	config, err := databaseConfig()
	if err != nil {
		return "", err
	}
	conn, err := pgx.ConnectConfig(ctx, config.ConnConfig)
	var opErr *net.OpError
	if errors.As(err, &opErr) {
		return "", fmt.Errorf("connect to the database in %s: %w", databaseVariable, opErr)
	}
	if err != nil {
		return "", fmt.Errorf("connect to the database in %s: %w", databaseVariable, err)
	}
	defer func() { _ = conn.Close(ctx) }()
	var settings string
	err = conn.QueryRow(ctx, `
		SELECT 'PostgreSQL ' || current_setting('server_version')
		    || ', fsync=' || current_setting('fsync')
		    || ', synchronous_commit=' || current_setting('synchronous_commit')
		    || ', shared_buffers=' || current_setting('shared_buffers')
		    || coalesce(', synchronous_standby_names=' || nullif(current_setting('synchronous_standby_names'), ''), '')`).Scan(&settings)
	if err != nil {
		return "", fmt.Errorf("read the server's settings: %w", err)
	}
	return settings, nil
}
