package startup

import (
	"bytes"
	"context"
	"embed"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/layout"
	"github.com/semel-go/semel/internal/postgres/pooler"
	"github.com/semel-go/semel/internal/postgres/sequences"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/schema"
)

// Package inbox exports and documents these errors.
var (
	ErrSynchronousCommit = errors.New("synchronous_commit is off")
	ErrEncoding          = errors.New("database encoding is not UTF8")
	ErrReadOnlyDatabase  = errors.New("database is read-only")
	ErrIsolation         = control.Refusal(errors.New("transactions are not READ COMMITTED"))
)

//go:embed queries
var queries embed.FS

// check runs the start checks. Those of the database share one connection.
func (c *Checks) check(ctx context.Context) error {
	if err := c.checkCodec(ctx); err != nil { // first, because a codec may need a connection of the pool
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 3*c.cfg.Timeout) // Timeout is for one statement, and several follow
	defer cancel()
	conn, release, err := c.spare.AcquireAny(ctx, c.cfg.Schema)
	if err != nil {
		return fmt.Errorf("%w: connect: %w: check that the database is running and that the connection string is correct", result.ErrOutage, err)
	}
	defer release()
	if err := c.checkSession(ctx, conn); err != nil {
		return err
	}
	if err := c.checkPooler(ctx, conn); err != nil {
		return fmt.Errorf("detect a connection pooler: %w", err)
	}
	if err := schema.Check(ctx, conn, c.cfg.Schema); err != nil {
		return err
	}
	if err := schema.CheckAccess(ctx, conn, c.cfg.Schema, schema.Application); err != nil {
		return err
	}
	if err := c.checkLayout(ctx, conn); err != nil {
		return err
	}
	if err := c.checkSequences(ctx, conn); err != nil {
		return err
	}
	if err := c.cfg.Route.Check(ctx, conn); err != nil { // tests that the events of dead letters can be written
		return c.Explain(err)
	}
	if err := c.checkIsolation(ctx, conn); err != nil {
		return err
	}
	return c.cfg.Join(ctx, conn) // the inbox registers its consumer, and reads its state from the database
}

// checkSession refuses a session that could lose commits, does not store UTF-8, or cannot write.
func (c *Checks) checkSession(ctx context.Context, conn *pgxpool.Conn) error {
	var commit, encoding, readOnly string
	sql := sqlfiles.Load(queries, c.cfg.Schema)
	err := conn.QueryRow(ctx, sql("settings"), pgx.QueryExecModeExec).Scan(&commit, &encoding, &readOnly)
	switch {
	case err != nil:
		return fmt.Errorf("%w: read the session's settings: %w: check that the database is running and that the connection string is correct", result.ErrOutage, err)
	case commit == "off":
		return fmt.Errorf("%w: a crash of the server would lose messages that were acknowledged; set it to on for this role or pool", ErrSynchronousCommit)
	case encoding != "UTF8":
		return fmt.Errorf("%w: it is %s; create the database with ENCODING 'UTF8'", ErrEncoding, encoding)
	case readOnly == "on":
		_ = conn.Conn().Close(ctx) // the next start may reach a new primary
		return fmt.Errorf("%w: connect to the primary, and without default_transaction_read_only", ErrReadOnlyDatabase)
	}
	return nil
}

// checkPooler returns [pooler.ErrLoses] if the pool relies on prepared statements and loses them.
func (c *Checks) checkPooler(ctx context.Context, first *pgxpool.Conn) error {
	// Only the mode CacheStatement keeps named prepared statements. The mode is read from a connection, because
	// the config of a pool that was created by pgxpool.New2 does not have it.
	if first.Conn().Config().DefaultQueryExecMode != pgx.QueryExecModeCacheStatement {
		return nil
	}

	// If there is a pooler, two connections can test whether it keeps prepared statements.
	between, err := pooler.IsBetween(ctx, first.Conn())
	c.pooled.Store(between)
	if !between || c.cfg.Pool.Config().MaxConns < 2 { // one connection may always get the same session
		return err // nil, unless the query of IsBetween has failed
	}
	waiting, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	second, err := c.cfg.Pool.Acquire(waiting)
	if err != nil {
		// The pool is busy, so the test is skipped. If a statement fails later, Explain still names the pooler.
		return nil
	}
	defer second.Release()
	if err = pooler.Try(ctx, first.Conn(), second.Conn()); err != nil {
		// A failed test leaves its prepared statements behind, so the pool must not reuse these connections.
		_ = first.Conn().Close(ctx)
		_ = second.Conn().Close(ctx)
	}
	return c.Explain(err)
}

// checkLayout refuses tables on which every claim would fail, and Citus without its set-up.
func (c *Checks) checkLayout(ctx context.Context, conn *pgxpool.Conn) error {
	tables, err := layout.Read(ctx, conn, c.cfg.Schema)
	if err != nil {
		return err
	}
	if err := tables.CheckClaims(); err != nil {
		return err
	}
	return tables.CheckSetup()
}

// checkSequences detects a database that was restored or replicated without its sequences.
// New messages would overtake the stored ones, and new dead letters collide with old ones.
func (c *Checks) checkSequences(ctx context.Context, conn *pgxpool.Conn) error {
	all, err := c.readSequences(ctx, conn)
	switch {
	case err == nil:
	case sqlstate.IsUnanswered(err) || sqlstate.IsOutage(err) || ctx.Err() != nil:
		return err
	default: // a locked or slow table may be one that this consumer does not need
		c.cfg.Logger.WarnContext(ctx, "could not check the PostgreSQL sequences of Semel's tables: starting anyway; if the database was restored or moved, run semel doctor", slog.Any("error", err))
	}
	var findings, repairs []string
	for _, s := range all {
		if s.Reorders() {
			c.cfg.Logger.ErrorContext(ctx, "a sequence has a CACHE above 1: its rows lose their order",
				slog.String("table", s.Table), slog.String("todo", sequences.Uncache(s.Name)))
		}
		if s.Behind() {
			findings, repairs = append(findings, s.String()), append(repairs, s.Repair)
		}
	}
	if len(findings) == 0 {
		return nil
	}
	return fmt.Errorf("%s: stop all writers, and run %s", strings.Join(findings, "; "), strings.Join(repairs, "; "))
}

// readSequences returns the state of Semel's sequences. If the role may not read the inbox's sequence,
// readSequences draws a value from it, with an insert that it rolls back. That sequence decides the order of
// a key, and no error would reveal that it is behind.
func (c *Checks) readSequences(ctx context.Context, conn *pgxpool.Conn) ([]sequences.Sequence, error) {
	tx, err := conn.Begin(ctx)
	if err != nil {
		return nil, fmt.Errorf("check the sequences: %w", err)
	}
	defer tx.Rollback(ctx) //nolint:errcheck // after a failure the next check fails too
	all, err := sequences.Read(ctx, tx, c.cfg.Schema, c.cfg.Timeout)
	for i, s := range all {
		// Drawn is NULL if the role may not read the sequence. Highest is 0 for an empty table, whose sequence
		// cannot be behind.
		if s.Table == sequences.Inbox && !s.Drawn.Valid && s.Highest > 0 {
			all[i].Drawn, err = c.cfg.Rows.NextSeq(ctx, tx)
		}
	}
	return all, err
}

// checkCodec tests a round trip, so that a broken codec fails before it stores a
// message.
func (c *Checks) checkCodec(ctx context.Context) error {
	if c.cfg.Codec == nil {
		return nil
	}
	sample := []byte("semel codec round-trip test")
	ctx, cancel := context.WithTimeout(ctx, c.cfg.Timeout)
	defer cancel()
	encoded, err := msgrow.Encode(ctx, c.cfg.Codec, sample)
	if err != nil {
		return err
	}
	back, err := encoded.Decode(ctx, c.cfg.Codec)
	if err == nil && !bytes.Equal(back, sample) {
		err = fmt.Errorf("%w: a round trip under key id %q changed the payload", handler.ErrCodec, encoded.KeyID)
	}
	return err
}

// checkIsolation refuses an isolation level that the consumer's ordering or Serial does not support. It asks
// the server, because a role or database default may set the level.
func (c *Checks) checkIsolation(ctx context.Context, conn *pgxpool.Conn) error {
	var level string
	err := pgx.BeginTxFunc(ctx, conn, c.cfg.TxOptions, func(tx pgx.Tx) error {
		return tx.QueryRow(ctx, `SELECT current_setting('transaction_isolation')`, pgx.QueryExecModeExec).Scan(&level)
	})
	if err != nil {
		return fmt.Errorf("read the transaction isolation level: %w", c.Explain(err))
	}
	c.level.Store(&level)
	switch {
	case c.cfg.Serial && level == string(pgx.RepeatableRead):
		return fmt.Errorf("%w but %q, which Serial does not support: set TxOptions.IsoLevel to pgx.ReadCommitted or pgx.Serializable", ErrIsolation, level)
	case c.cfg.Ordering != "" && level != string(pgx.ReadCommitted):
		return fmt.Errorf("%w but %q, which ordering %s does not support: set TxOptions.IsoLevel to pgx.ReadCommitted and use row locks in the handler, "+
			"or set Ordering to inbox.BestEffort if later messages of a key may overtake a failed one",
			ErrIsolation, level, c.cfg.Ordering)
	}
	return nil
}

// CheckAdoption refuses the strict ordering of the consumer's other processes, if the isolation level of this one
// does not support it. It does no I/O. Call it in [Config.Join], or after the checks have passed.
func (c *Checks) CheckAdoption(ordering string) error {
	level := *c.level.Load()
	if level == string(pgx.ReadCommitted) {
		return nil
	}
	return fmt.Errorf("%w but %q, so this process cannot adopt the ordering %s, with which the consumer last started: "+
		"set TxOptions.IsoLevel to pgx.ReadCommitted and use row locks in the handler, "+
		"or set Ordering to inbox.BestEffort in all processes if later messages of a key may overtake a failed one",
		ErrIsolation, level, ordering)
}
