// Package startup checks that a database is fit for exactly-once handling, before a consumer takes its first
// message. [Checks.check] lists the checks.
package startup

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/inbox/internal/route"
	"github.com/semel-go/semel/internal/postgres/pooler"
	"github.com/semel-go/semel/internal/postgres/primary"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/tables/stored"
)

// Config configures [Checks]. Only Codec may be nil.
type Config struct {
	Pool             *pgxpool.Pool
	Schema, Consumer string
	Rows             *stored.Table
	Route            route.Route
	Codec            handler.Codec
	Shadow           bool
	Logger           *slog.Logger

	// Timeout limits one statement.
	Timeout time.Duration

	// Ordering names the process's own ordering if that needs READ COMMITTED, and is empty otherwise.
	Ordering  string
	TxOptions pgx.TxOptions

	// Serial makes the checks refuse REPEATABLE READ. A serial transaction may first wait for another process's
	// handler. At that level its snapshot would be older than the wait, and miss that handler's writes.
	Serial bool

	// Join is the last step, on the connection of the checks. Its error fails them.
	Join func(context.Context, *pgxpool.Conn) error

	// Admit follows the checks in each call of [Checks.Pass]. Its error refuses a start, but no message.
	Admit func(context.Context) error
}

// Checks are the start checks of one consumer. They are safe for concurrent use.
type Checks struct {
	cfg    Config
	passed atomic.Bool

	// running has capacity 1. The caller that runs the checks holds it. Unlike a mutex, it
	// lets the other callers stop waiting when their context ends.
	running chan struct{}

	// pooled reports that prepared statements go through a pooler.
	pooled atomic.Bool

	// level is the isolation level of the consumer's transactions. The checks set it before [Config.Join].
	level atomic.Pointer[string]

	// spare gives the checks a connection if the pool is busy. Callers of StoreTx may hold the whole pool
	// while they wait for the checks.
	spare *primary.Spare
}

// New returns checks that have not run. It does no I/O.
func New(cfg Config) *Checks {
	return &Checks{cfg: cfg, running: make(chan struct{}, 1), spare: primary.SpareOf(cfg.Pool, primary.Checks)}
}

// Passed reports whether a call of [Checks.PassForMessage] has succeeded.
func (c *Checks) Passed() bool { return c.passed.Load() }

// Pass returns nil if the consumer may start, or is ready.
func (c *Checks) Pass(ctx context.Context) error {
	if err := c.PassForMessage(ctx); err != nil {
		return err
	}
	return c.cfg.Admit(ctx)
}

// PassForMessage runs the checks until they have passed once. Concurrent callers wait.
func (c *Checks) PassForMessage(ctx context.Context) error {
	if c.passed.Load() {
		return nil
	}
	select {
	case c.running <- struct{}{}:
		defer func() { <-c.running }()
	case <-ctx.Done():
		return fmt.Errorf("start consumer %q: %w", c.cfg.Consumer, context.Cause(ctx))
	}
	if c.passed.Load() {
		return nil
	}
	if err := c.check(ctx); err != nil {
		return fmt.Errorf("start consumer %q: %w", c.cfg.Consumer, MarkOutage(ctx, err))
	}
	if c.cfg.Shadow {
		c.cfg.Logger.WarnContext(ctx, "shadow mode is on: duplicates are handled again")
	}
	c.passed.Store(true)
	return nil
}

// Repeat runs a step of the start again, unless done reports true. Concurrent callers wait for
// each other. Like the checks, the step gets a connection even if the pool is exhausted.
func (c *Checks) Repeat(ctx context.Context, done func() bool, step func(context.Context, dedup.DB) error) error {
	select {
	case c.running <- struct{}{}:
		defer func() { <-c.running }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if done() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, c.cfg.Timeout)
	defer cancel()
	conn, release, err := c.spare.AcquireAny(ctx, c.cfg.Schema)
	if err != nil {
		return fmt.Errorf("%w: connect: %w", result.ErrOutage, err)
	}
	defer release()
	return step(ctx, conn)
}

// Explain names a pooler as the cause of err, if the checks have found one and it may be to blame.
func (c *Checks) Explain(err error) error { return pooler.Explain(err, c.pooled.Load()) }

// MarkOutage wraps [result.ErrOutage] around the error of a broken connection, so that the caller retries.
func MarkOutage(ctx context.Context, err error) error {
	unavailable := sqlstate.IsUnanswered(err) || sqlstate.IsOutage(err)
	if unavailable && ctx.Err() == nil && !errors.Is(err, result.ErrOutage) {
		return fmt.Errorf("%w: %w", result.ErrOutage, err)
	}
	return err
}
