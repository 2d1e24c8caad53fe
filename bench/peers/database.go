package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/bench/internal/network"
)

const (
	connections = partitions + 2
	stopTimeout = time.Minute
)

// link is the network between a side and the database. All sides use the pool of
// their round, so a link delays them equally.
type link int

const (
	loopback link = iota
	remote
)

func allLinks() []link { return []link{loopback, remote} }

// String implements [fmt.Stringer].
func (l link) String() string {
	if l == remote {
		return fmt.Sprintf("+%g ms per round trip", network.TripDelay.Seconds()*1000)
	}
	return "loopback"
}

// suffix ends the names of the results and the profile labels of this link.
func (l link) suffix() string {
	if l == remote {
		return "_remote"
	}
	return ""
}

// database is the schema and the pool of one round. They end with the round, so a
// side's polling and vacuuming cannot slow the next side.
type database struct {
	pool   *pgxpool.Pool
	schema string

	// work, if a side sets it, starts the side's workers.
	work func(context.Context) error

	// stop, if a side sets it, shuts down the side's workers.
	stop func(context.Context) error

	// handled counts the handler runs of a queue. It only paces the load.
	handled atomic.Int64
}

func newDatabase(ctx context.Context, url string, over link) (*database, error) {
	config, err := poolConfig(url)
	if err != nil {
		return nil, err
	}
	db := &database{schema: "semel_peers_" + strings.ToLower(rand.Text()[:12])}
	config.MinConns, config.MaxConns = connections, connections
	config.ConnConfig.RuntimeParams["search_path"] = db.schema
	if over == remote {
		config.ConnConfig.DialFunc = network.Dial
	}
	db.pool, err = pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return nil, fmt.Errorf("open pool: %w", err)
	}
	for _, statement := range []string{
		`CREATE SCHEMA ` + db.schema,
		`CREATE TABLE accounts (id int PRIMARY KEY, balance bigint NOT NULL)`,
		fmt.Sprintf(`INSERT INTO accounts SELECT n, 0 FROM generate_series(0, %d) AS n`, accounts-1),
		`VACUUM ANALYZE accounts`,
	} {
		if _, err := db.pool.Exec(ctx, statement); err != nil {
			return nil, errors.Join(fmt.Errorf("create accounts: %w", err), db.close(ctx))
		}
	}
	return db, nil
}

func poolConfig(url string) (*pgxpool.Config, error) {
	if url == "" {
		return nil, errors.New("SEMEL_TEST_DATABASE_URL is not set: use make bench-peers")
	}
	config, err := pgxpool.ParseConfig(url)
	if err != nil { // its text may contain the password
		return nil, errors.New("read SEMEL_TEST_DATABASE_URL: invalid connection string")
	}
	return config, nil
}

// close stops the side and drops the schema, also after ctx has ended.
func (db *database) close(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
	defer cancel()
	var stopErr error
	if db.stop != nil {
		stopErr = db.stop(ctx)
	}
	db.pool.Close()

	// DBOS closes the pool when it stops, so the drop needs its own connection.
	conn, err := pgx.ConnectConfig(ctx, db.pool.Config().ConnConfig)
	if err == nil {
		defer func() { _ = conn.Close(ctx) }()
		_, err = conn.Exec(ctx, `DROP SCHEMA IF EXISTS `+db.schema+` CASCADE`)
	}
	if err != nil {
		err = fmt.Errorf("drop schema %s: %w", db.schema, err)
	}
	return errors.Join(stopErr, err)
}

func serverSettings(ctx context.Context, url string) (string, error) {
	config, err := poolConfig(url)
	if err != nil {
		return "", err
	}
	conn, err := pgx.ConnectConfig(ctx, config.ConnConfig)
	if err != nil {
		return "", fmt.Errorf("connect to SEMEL_TEST_DATABASE_URL: %w", err)
	}
	defer func() { _ = conn.Close(ctx) }()
	var settings string
	err = conn.QueryRow(ctx, `
		SELECT 'PostgreSQL ' || current_setting('server_version')
		    || ', fsync=' || current_setting('fsync')
		    || ', synchronous_commit=' || current_setting('synchronous_commit')
		    || ', shared_buffers=' || current_setting('shared_buffers')`).Scan(&settings)
	if err != nil {
		return "", fmt.Errorf("read server settings: %w", err)
	}
	return settings, nil
}
