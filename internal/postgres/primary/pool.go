// Package primary frees a pool from a primary that has gone silent or read-only.
//
// A frozen server closes no connection. So each statement on it waits for its own timeout, a
// COMMIT for half a minute. pgx then keeps the connection's place in the pool for 15 seconds
// more, while it tries to cancel the statement. Meanwhile the new primary gets no work.
//
// A [Pool] notices a connection that is held for long, and tests its server. If that server is
// silent and another one is the primary, the pool closes the connections to the silent one.
// Their transactions are then in doubt, as after any lost connection.
//
// A Pool also keeps one locked schema from holding the connections of the others: see [Pool.ShareOf].
// The statements that must not wait for a busy pool use a [Spare].
package primary

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/internal/postgres/perpool"
	"github.com/semel-go/semel/internal/postgres/poolconfig"
)

// ErrSilent marks an error whose cause is a server that accepts no connection in time.
var ErrSilent = errors.New("database server is not responding")

// ErrReadOnly refuses a server that is a standby or a former primary.
var ErrReadOnly = errors.New("the server is read-only")

// Pool wraps a user's pool. It watches the connections of Acquire, Exec, QueryRow and SendBatch,
// if the connection string has target_session_attrs and connect_timeout. Without the first, a
// standby would pass for the primary. Without the second, no server would count as silent.
//
// It is safe for concurrent use.
type Pool struct {
	*pgxpool.Pool
	*common

	// share returns the limit on the connections of schema. Both are zero unless the Pool stems from
	// [Pool.ShareOf].
	share  func() *share
	schema string

	// forLeases is set in the result of [Pool.ForLeases]. Such a Pool renews leases, which must not wait for
	// a busy pool, so it may use a spare connection.
	forLeases bool
}

// common is the state that a pool and its shares have in common.
type common struct {
	whole *Pool  // the pool without the limit of a share
	spare *Spare // the connections for leases outside of the pool

	// silentAfter returns connect_timeout, or zero if the pool is not watched.
	silentAfter func() time.Duration

	// isShared reports that several schemas have a share.
	isShared atomic.Bool

	mu sync.Mutex // guards the fields below

	// shares builds the share of each schema at its first use.
	shares map[string]func() *share

	// held has the watched connections that are in use, or that a caller waits for.
	held map[*Conn]connUse

	// latest is the address of the server of the last connection that was acquired.
	latest string

	// scheduled reports that [Pool.check] is running or due.
	scheduled bool

	// handedOut is how often the pool has handed out a connection, and handedOutSince is when that count was
	// first seen. It starts at -1, so that the first reading sets that time.
	handedOut      int64
	handedOutSince time.Time
}

// watched makes all consumers and relays on a pool share their tests of a server, each of which opens
// a connection.
var watched perpool.Shared[Pool]

// Watch wraps pool. It does no I/O. The caller closes pool.
func Watch(pool *pgxpool.Pool) *Pool {
	return watched.Of(pool, func() *Pool { return newPool(pool) })
}

func newPool(pool *pgxpool.Pool) *Pool {
	c := &common{spare: SpareOf(pool, Leases), handedOut: -1, held: map[*Conn]connUse{}, shares: map[string]func() *share{}}
	c.silentAfter = sync.OnceValue(func() time.Duration {
		if timeout, choosesServer := poolconfig.Failover(pool.Config()); choosesServer {
			return timeout
		}
		return 0
	})
	c.whole = &Pool{Pool: pool, common: c}
	return c.whole
}

// Acquire is [pgxpool.Pool.Acquire].
func (p *Pool) Acquire(ctx context.Context) (*Conn, error) {
	if p.forLeases {
		return firstOf(ctx, p.acquirePooled, p.acquireSpareForLeases)
	}
	return p.acquirePooled(ctx)
}

// acquirePooled returns a connection of the pool itself, and never a spare one.
func (p *Pool) acquirePooled(ctx context.Context) (*Conn, error) {
	if p.IsLimited() {
		return p.acquireInShare(ctx)
	}
	if p.watches() {
		return p.acquireWatched(ctx)
	}
	conn, err := p.Pool.Acquire(ctx)
	if err != nil {
		return nil, err
	}
	return &Conn{acquired: conn}, nil
}

func (p *Pool) watches() bool { return p.silentAfter() > 0 }

// acquireWatched watches the connection, and also the wait for it, because a silent server can cause
// that wait. pgx pings one idle connection after another, and each that times out keeps its place in
// the pool while it closes.
func (p *Pool) acquireWatched(ctx context.Context) (*Conn, error) {
	pending := &Conn{pool: p} // stands for the wait, and has no connection
	p.watch(pending, nil)
	defer pending.unwatch()
	conn, err := p.Pool.Acquire(ctx)
	switch {
	case isConnectTimeout(err):
		return nil, fmt.Errorf("%w: %w", ErrSilent, err)
	case err != nil:
		return nil, pending.Explain(err) // adds ErrSilent if the server was found silent meanwhile
	}
	c := &Conn{acquired: conn, pool: p}
	p.watch(c, conn.Conn().PgConn().Conn())
	return c, nil
}

// Exec is [pgxpool.Pool.Exec]. If the statement fails because the server is read-only, Exec closes the
// connection, so that the next one may reach the new primary.
func (p *Pool) Exec(ctx context.Context, sql string, args ...any) (tag pgconn.CommandTag, err error) {
	c, err := p.Acquire(ctx)
	if err != nil {
		return tag, err
	}
	defer func() { c.ReleaseAfter(ctx, err) }()
	tag, err = c.Exec(ctx, sql, args...)
	return tag, c.Explain(err)
}

// QueryRow is [pgxpool.Pool.QueryRow]. The statement runs during Scan.
func (p *Pool) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	return rowFunc(func(targets ...any) error {
		c, err := p.Acquire(ctx)
		if err != nil {
			return err
		}
		defer c.Release()
		return c.Explain(c.QueryRow(ctx, sql, args...).Scan(targets...))
	})
}

// RequireWritable is [Conn.RequireWritable] on a connection of the pool.
func (p *Pool) RequireWritable(ctx context.Context) error {
	c, err := p.Acquire(ctx)
	if err != nil {
		return err
	}
	defer c.Release()
	return c.RequireWritable(ctx)
}

type rowFunc func(targets ...any) error

func (f rowFunc) Scan(targets ...any) error { return f(targets...) }

// SendBatch is [pgxpool.Pool.SendBatch]. The batch must end any transaction that it begins.
// On a watched, limited or [Pool.ForLeases] pool, it closes a read-only connection as [Pool.Exec] does.
func (p *Pool) SendBatch(ctx context.Context, b *pgx.Batch) pgx.BatchResults {
	if !p.watches() && !p.IsLimited() && !p.forLeases {
		return p.Pool.SendBatch(ctx, b)
	}
	c, err := p.Acquire(ctx)
	if err != nil {
		return unsentBatch{err}
	}
	return sentBatch{c.SendBatch(ctx, b), func(err error) error {
		defer c.ReleaseAfter(ctx, err)
		return c.Explain(err)
	}}
}

// sentBatch is the result of a batch that holds its connection until Close.
type sentBatch struct {
	pgx.BatchResults

	// end releases the connection, and explains the batch's error.
	end func(error) error
}

func (b sentBatch) Close() (err error) {
	defer func() { err = b.end(err) }() // also if a callback panics
	return b.BatchResults.Close()
}

// unsentBatch is the result of a batch that has got no connection.
type unsentBatch struct{ err error }

func (b unsentBatch) Exec() (pgconn.CommandTag, error) { return pgconn.CommandTag{}, b.err }
func (b unsentBatch) Query() (pgx.Rows, error)         { return nil, b.err }
func (b unsentBatch) QueryRow() pgx.Row                { return rowFunc(func(...any) error { return b.err }) }
func (b unsentBatch) Tx() pgx.Tx                       { return nil }
func (b unsentBatch) Close() error                     { return b.err }
