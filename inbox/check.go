package inbox

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/layout"
	"github.com/semel-go/semel/internal/postgres/perpool"
	"github.com/semel-go/semel/internal/postgres/pooler"
	"github.com/semel-go/semel/internal/postgres/sequences"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/schema"
)

var (
	// ErrSynchronousCommit is returned at start when synchronous_commit is off. A server
	// crash could then lose acknowledged messages.
	ErrSynchronousCommit = errors.New("synchronous_commit is off")

	// ErrEncoding is returned at start when the database is not UTF8.
	ErrEncoding = errors.New("database encoding is not UTF8")

	// ErrReadOnlyDatabase is returned at start when the database takes no writes.
	ErrReadOnlyDatabase = errors.New("database is read-only")

	// ErrIsolation is returned at start when [Strict] or [ViaInbox] is set and transactions
	// are not READ COMMITTED.
	ErrIsolation = errors.New("transactions are not READ COMMITTED")

	// ErrUnordered is returned by [Inbox.Run] when ordering [Strict] is asked for and
	// the source does not keep the order of a key.
	ErrUnordered = errors.New("source does not keep the order of a key")
)

// poolPatience is how long the start checks wait for a connection of the pool.
const poolPatience = 500 * time.Millisecond

// startup is the state of the start checks.
type startup struct {
	passed atomic.Bool

	// running has capacity 1. The caller that runs the checks holds it. Unlike a mutex, it
	// lets the other callers stop waiting when their context ends.
	running chan struct{}

	// pooled reports that prepared statements go through a pooler.
	pooled atomic.Bool

	outside *outsidePool
}

// outsidePool limits the temporary connections of the start checks of all inboxes on one pool.
// Hundreds may start at once, and the pool is then busy with their own checks.
type outsidePool struct {
	// turns has an element for each such connection. It has room for two, so that one locked
	// schema does not hold up the others.
	turns chan struct{}
}

var outsidePools perpool.Shared[outsidePool]

func outsideOf(pool *pgxpool.Pool) *outsidePool {
	return outsidePools.Of(pool, func() *outsidePool { return &outsidePool{turns: make(chan struct{}, 2)} })
}

// start runs the start checks until they have passed once. Concurrent callers wait.
func (in *Inbox) start(ctx context.Context) error {
	if in.startup.passed.Load() {
		return nil
	}
	select {
	case in.startup.running <- struct{}{}:
		defer func() { <-in.startup.running }()
	case <-ctx.Done():
		return fmt.Errorf("start consumer %q: %w", in.consumer, context.Cause(ctx))
	}
	if in.startup.passed.Load() {
		return nil
	}
	if err := in.check(ctx); err != nil {
		return fmt.Errorf("start consumer %q: %w", in.consumer, markOutage(ctx, err))
	}
	if in.cfg.Shadow {
		in.log().WarnContext(ctx, "shadow mode is on: duplicates are handled again")
	}
	in.startup.passed.Store(true)
	return nil
}

// markOutage wraps [ErrOutage] around the error of a broken connection, so that the caller retries.
func markOutage(ctx context.Context, err error) error {
	unavailable := sqlstate.IsUnanswered(err) || sqlstate.IsOutage(err)
	if unavailable && ctx.Err() == nil && !errors.Is(err, ErrOutage) {
		return fmt.Errorf("%w: %w", ErrOutage, err)
	}
	return err
}

// check runs the start checks. Those of the database share one connection.
func (in *Inbox) check(ctx context.Context) error {
	if err := in.checkCodec(ctx); err != nil { // first, because a codec may need a connection of the pool
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 3*in.cfg.StatementTimeout)
	defer cancel()
	conn, release, err := in.connectForChecks(ctx)
	if err != nil {
		return fmt.Errorf("%w: connect: %w: check that the database runs and that the connection string is correct", ErrOutage, err)
	}
	defer release()
	if err := in.checkSession(ctx, conn); err != nil {
		return err
	}
	if err := in.checkPooler(ctx, conn); err != nil {
		return fmt.Errorf("detect a connection pooler: %w", err)
	}
	if err := schema.Check(ctx, conn, in.cfg.Schema); err != nil {
		return err
	}
	if err := schema.CheckAccess(ctx, conn, in.cfg.Schema, schema.Application); err != nil {
		return err
	}
	if err := in.checkLayout(ctx, conn); err != nil {
		return err
	}
	if err := in.checkSequences(ctx, conn); err != nil {
		return err
	}
	if err := in.cfg.forRoute().Check(ctx, conn); err != nil {
		return in.explainPooler(err)
	}
	if err := in.checkIsolation(ctx, conn); err != nil {
		return err
	}
	if err := in.runner.ReadSettings(ctx, conn); err != nil {
		return err
	}
	if err := in.store.t.claims.Register(ctx, conn, in.consumer); err != nil {
		return in.explainPooler(err)
	}
	if err := in.readPause(ctx, conn); err != nil {
		return in.explainPooler(err)
	}
	in.warnOfSettings(ctx, in.noteSettings(ctx, conn)) // last, because a timeout closes the connection
	return nil
}

// connectForChecks opens a temporary connection if the pool has none to spare. Callers of
// [Inbox.StoreTx] may hold the whole pool while they wait for the checks.
func (in *Inbox) connectForChecks(ctx context.Context) (conn *pgxpool.Conn, release func(), err error) {
	turns := in.startup.outside.turns
	for {
		patience, cancel := context.WithTimeout(ctx, poolPatience)
		conn, err = in.pool.Acquire(patience)
		isBusy := err != nil && patience.Err() != nil && ctx.Err() == nil
		cancel()
		if !isBusy {
			return conn, conn.Release, err
		}
		select {
		case turns <- struct{}{}:
			return in.connectOutsidePool(ctx, func() { <-turns })
		default:
		}
	}
}

// connectOutsidePool calls endTurn once it has no temporary connection any more.
func (in *Inbox) connectOutsidePool(ctx context.Context, endTurn func()) (conn *pgxpool.Conn, release func(), err error) {
	// A pool of one connection runs the user's hooks, which may fetch a password or set a role.
	config := in.pool.Config()
	config.MaxConns, config.MinConns, config.MinIdleConns = 1, 0, 0
	temporary, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		endTurn()
		return nil, nil, err
	}
	conn, err = temporary.Acquire(ctx)
	if err == nil {
		return conn, func() { conn.Release(); temporary.Close(); endTurn() }, nil
	}
	temporary.Close()
	endTurn()
	if sqlstate.Is(err, sqlstate.TooManyConnections) { // the pool may still free one
		conn, err = in.pool.Acquire(ctx)
	}
	return conn, conn.Release, err
}

// checkSession refuses settings under which the database cannot keep the promise.
func (in *Inbox) checkSession(ctx context.Context, conn *pgxpool.Conn) error {
	var commit, encoding, readOnly string
	err := conn.QueryRow(ctx, in.store.t.sql("settings"), pgx.QueryExecModeExec).Scan(&commit, &encoding, &readOnly)
	switch {
	case err != nil:
		return fmt.Errorf("%w: read the session's settings: %w: check that the database runs and that the connection string is correct", ErrOutage, err)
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

// checkPooler returns [ErrPooler] if the pool relies on prepared statements and loses them.
func (in *Inbox) checkPooler(ctx context.Context, first *pgxpool.Conn) error {
	cfg := in.pool.Config()
	if cfg.ConnConfig.DefaultQueryExecMode != pgx.QueryExecModeCacheStatement {
		return nil
	}
	between, err := pooler.IsBetween(ctx, first.Conn())
	in.startup.pooled.Store(between)
	if !between || cfg.MaxConns < 2 { // one connection may always get the same session
		return err
	}
	patience, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	second, err := in.pool.Acquire(patience)
	if err != nil {
		return nil // the pool is busy; explainPooler names a later failure
	}
	defer second.Release()
	if err = pooler.Try(ctx, first.Conn(), second.Conn()); err != nil {
		_ = first.Conn().Close(ctx)
		_ = second.Conn().Close(ctx)
	}
	return in.explainPooler(err)
}

func (in *Inbox) explainPooler(err error) error { return pooler.Explain(err, in.startup.pooled.Load()) }

// checkLayout refuses tables on which every claim would fail, and reports Citus without its set-up.
func (in *Inbox) checkLayout(ctx context.Context, conn *pgxpool.Conn) error {
	tables, err := layout.Read(ctx, conn, in.cfg.Schema)
	if err != nil {
		return err
	}
	tables.ReportMissingSetup(ctx, in.log())
	return tables.CheckClaims()
}

// checkSequences detects a database that was restored or replicated without its sequences.
// New messages would overtake the stored ones, and new dead letters collide with old ones.
func (in *Inbox) checkSequences(ctx context.Context, conn *pgxpool.Conn) error {
	all, err := in.readSequences(ctx, conn)
	switch {
	case err == nil:
	case sqlstate.IsUnanswered(err) || sqlstate.IsOutage(err) || ctx.Err() != nil:
		return err
	default: // a locked or slow table may be one that this consumer does not need
		in.log().WarnContext(ctx, "sequences not checked", slog.Any("error", err))
	}
	var findings, repairs []string
	for _, s := range all {
		if s.Behind() {
			findings, repairs = append(findings, s.String()), append(repairs, s.Repair)
		}
	}
	if len(findings) == 0 {
		return nil
	}
	return fmt.Errorf("%s: stop all writers, and run %s", strings.Join(findings, "; "), strings.Join(repairs, "; "))
}

// readSequences also finds the state of the inbox's sequence if the role may not read it.
// That sequence decides the order of a key, and no error would reveal that it is behind.
func (in *Inbox) readSequences(ctx context.Context, conn *pgxpool.Conn) ([]sequences.Sequence, error) {
	tx, err := conn.Begin(ctx)
	if err != nil {
		return nil, fmt.Errorf("check the sequences: %w", err)
	}
	defer tx.Rollback(ctx) //nolint:errcheck // after a failure the next check fails too
	all, err := sequences.Read(ctx, tx, in.cfg.Schema, in.cfg.StatementTimeout)
	for i, s := range all {
		if s.Table == sequences.Inbox && !s.Drawn.Valid && s.Highest > 0 {
			all[i].Drawn, err = in.rows.DrawSeq(ctx, tx)
		}
	}
	return all, err
}

// checkCodec tests a round trip, so that a broken codec fails before it stores a
// message.
func (in *Inbox) checkCodec(ctx context.Context) error {
	if in.cfg.Codec == nil {
		return nil
	}
	sample := []byte("semel codec round-trip test")
	ctx, cancel := context.WithTimeout(ctx, in.cfg.StatementTimeout)
	defer cancel()
	encoded, err := msgrow.Encode(ctx, in.cfg.Codec, sample)
	if err != nil {
		return err
	}
	back, err := encoded.Decode(ctx, in.cfg.Codec)
	if err == nil && !bytes.Equal(back, sample) {
		err = fmt.Errorf("%w: a round trip under key id %q changed the payload", handler.ErrCodec, encoded.KeyID)
	}
	return err
}

// checkIsolation asks the server, because a role or database default may set the level.
func (in *Inbox) checkIsolation(ctx context.Context, conn *pgxpool.Conn) error {
	if in.cfg.Ordering == PerKey {
		return nil
	}
	var level string
	err := pgx.BeginTxFunc(ctx, conn, in.cfg.TxOptions, func(tx pgx.Tx) error {
		return tx.QueryRow(ctx, `SELECT current_setting('transaction_isolation')`, pgx.QueryExecModeExec).Scan(&level)
	})
	switch {
	case err != nil:
		return fmt.Errorf("read the transaction isolation level: %w", in.explainPooler(err))
	case level != string(pgx.ReadCommitted):
		return fmt.Errorf("%w but %q, which ordering %s does not support: set TxOptions.IsoLevel to pgx.ReadCommitted and use row locks in the handler",
			ErrIsolation, level, in.cfg.Ordering)
	}
	return nil
}
