package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/cmd/semel/internal/input"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/misread"
	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/schema"
)

// connectTimeout applies if the connection string sets none.
const connectTimeout = 10 * time.Second

// standbyTimeout bounds the wait for a synchronous standby at the end of a command.
const standbyTimeout = 30 * time.Second

// needsDatabase adds the -database flag.
func (c *invocation) needsDatabase() {
	c.flags.StringVar(&c.database, "database", "", "database connection `string` (default $DATABASE_URL)")
}

// otherDatabase returns a copy of c that connects to the database of another flag, such as -clone. The value
// must not be empty, or the copy would use $DATABASE_URL.
func (c *invocation) otherDatabase(flagName, value string) *invocation {
	other := *c
	other.databaseFlag, other.database = flagName, value
	return &other
}

// config parses the connection string, which may have pgxpool's parameters too. The result from names the
// flag or the variable that held the string, for errors.
func (c *invocation) config() (config *pgxpool.Config, from string, err error) {
	dsn, from := input.Address(cmp.Or(c.databaseFlag, "database"), c.database, "DATABASE_URL")
	switch {
	case dsn == "":
		return nil, from, c.usage("no database: set $DATABASE_URL or give -database, for example postgres://user@localhost:5432/name")
	case strings.HasPrefix(dsn, "jdbc:"):
		return nil, from, c.usage("read the connection string in %s: it is a JDBC URL: remove jdbc: and the parameters that only its driver knows", from)
	}
	config, err = pgxpool.ParseConfig(dsn)
	if err != nil || misread.Database(&config.ConnConfig.Config) { // omit err, which may quote a password
		return nil, from, c.usage("read the connection string in %s: it is neither a URL such as postgres://user@localhost:5432/name nor key=value pairs that PostgreSQL knows"+misread.Advice, from)
	}
	return config, from, nil
}

// applyConnDefaults fills in the settings that the connection string omits.
func applyConnDefaults(config *pgx.ConnConfig) {
	if config.ConnectTimeout == 0 {
		config.ConnectTimeout = connectTimeout
	}
	if config.RuntimeParams["application_name"] == "" {
		config.RuntimeParams["application_name"] = "semel"
	}
	if config.DefaultQueryExecMode == pgx.QueryExecModeCacheStatement {
		// CacheDescribe keeps no named prepared statement on the server. So it is safe behind a pooler such as
		// PgBouncer, and it is fast enough for a command.
		config.DefaultQueryExecMode = pgx.QueryExecModeCacheDescribe
	}
}

// connect opens a connection. Its errors omit the connection string, which may
// contain a password.
func (c *invocation) connect(ctx context.Context) (*pgx.Conn, error) {
	config, from, err := c.config()
	if err != nil {
		return nil, err
	}
	applyConnDefaults(config.ConnConfig)
	conn, err := pgx.ConnectConfig(ctx, config.ConnConfig)
	if err != nil {
		return nil, unreachable(config.ConnConfig, from, err)
	}
	return conn, nil
}

// unreachable returns the error for a failed connection. from names the flag or variable to check.
func unreachable(config *pgx.ConnConfig, from string, err error) error {
	cause := err
	if inner := errors.Unwrap(err); inner != nil {
		cause = inner // drop the driver's prefix
	}
	return fmt.Errorf("connect to database %q on %s:%d as %q (from %s): %w", config.Database, config.Host, config.Port, config.User, from, cause)
}

// withDatabase runs do on a connection. If [invocation.changesRows] is true, it succeeds only after a
// synchronous standby, if there is one, has the changes.
func (c *invocation) withDatabase(ctx context.Context, do func(conn *pgx.Conn) error) error {
	conn, err := c.connect(ctx)
	if err != nil {
		return err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		_ = conn.Close(ctx) // the result is already printed
	}()
	if c.changesRows() {
		return replicated(ctx, conn, do)
	}
	return do(conn)
}

// replicated runs do, and then waits for a synchronous standby. The success of do does not prove that the
// standby has the change. PostgreSQL reports a commit even if its wait for the standby was cancelled, and do
// may have found its work already done.
func replicated(ctx context.Context, conn *pgx.Conn, do func(conn *pgx.Conn) error) error {
	var server durable.Server // identifies the server, and says whether it has a synchronous standby
	if err := conn.QueryRow(ctx, `SELECT `+durable.Columns).Scan(server.Targets()...); err != nil {
		return fmt.Errorf("identify the database server: %w", err)
	}
	if err := do(conn); err != nil || !server.Standby {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, standbyTimeout)
	defer cancel()
	if err := durable.Confirm(ctx, conn, server); err != nil {
		return fmt.Errorf("a failover can still undo this change: %w: %w; check it again when the database has recovered", durable.ErrUnconfirmed, err)
	}
	return nil
}

// withSchema runs do on a connection, after it has checked that this program can
// use the schema.
func (c *invocation) withSchema(ctx context.Context, do func(conn *pgx.Conn) error) error {
	return c.withDatabase(ctx, func(conn *pgx.Conn) error {
		if err := schema.Check(ctx, conn, c.schema); err != nil {
			return err
		}
		return do(conn)
	})
}

// openPool is like connect, but returns a pool for a long-running command.
func (c *invocation) openPool(ctx context.Context) (*pgxpool.Pool, error) {
	config, from, err := c.config()
	if err != nil {
		return nil, err
	}
	applyConnDefaults(config.ConnConfig)
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return nil, unreachable(config.ConnConfig, from, err)
	}
	if err := pool.Ping(ctx); err != nil {
		pool.Close()
		return nil, unreachable(config.ConnConfig, from, err)
	}
	return pool, nil
}

// checkConsumer returns an error for an unregistered name, so that a typo does
// not look like an empty result.
func (c *invocation) checkConsumer(ctx context.Context, conn *pgx.Conn, name string) error {
	names, err := dlqstore.New(c.schema).Consumers(ctx, conn)
	switch {
	case err != nil || slices.Contains(names, name):
		return err
	case len(names) == 0:
		return fmt.Errorf("no consumer %q: none has run here yet", name)
	}
	return fmt.Errorf("no consumer %q: there are %s", name, display.Names(names))
}
