package durable

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/internal/postgres/primary"
)

// ErrUnconfirmed is wrapped by every error of [Barrier.Wait].
var ErrUnconfirmed = errors.New("could not confirm the commit on the synchronous standby")

// ErrOtherServer is returned by [Barrier.Wait] if the pool no longer leads to the server
// that was read, or if that server has become read-only.
var ErrOtherServer = errors.New("the primary has changed since the read")

// Barrier waits until the synchronous standby has all earlier commits. It does so with a commit of its
// own, which callers that wait at the same time share. It is safe for concurrent use.
type Barrier struct {
	pool    *primary.Pool
	timeout time.Duration

	// mu guards queue, which belongs to the server that was read last.
	mu    sync.Mutex
	queue *commitQueue
}

// commitQueue lets the callers that have read one server share a commit. A reader of another server
// replaces the Barrier's queue, so that a commit on a silent former primary does not hold it up.
type commitQueue struct {
	server Server

	// lock is held by the one caller that may commit. It guards proven. It is a channel, so that the wait
	// for it can end with a context.
	lock chan struct{}

	// begun and proven are the numbers of the last commit that began, and that succeeded.
	begun  atomic.Uint64
	proven uint64
}

// NewBarrier returns a barrier whose Wait takes at most timeout.
func NewBarrier(pool *pgxpool.Pool, timeout time.Duration) *Barrier {
	return &Barrier{pool: primary.Watch(pool), timeout: timeout}
}

// Wait returns nil once the standby has everything that was visible on a server before the call.
// read is that server: the one that answered the caller's read. Without a standby, Wait returns at
// once. The caller must hold no connection of the pool, because Wait needs one.
//
// After an error the rows may be gone: the caller must read again.
func (b *Barrier) Wait(ctx context.Context, read Server) error {
	if !read.Standby {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, b.timeout)
	defer cancel()
	q := b.queueOf(read)
	if err := q.await(ctx, func() error { return b.commit(ctx, read) }); err != nil {
		return fmt.Errorf("%w: %w", ErrUnconfirmed, err)
	}
	return nil
}

func (b *Barrier) queueOf(read Server) *commitQueue {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.queue == nil || !b.queue.server.Is(read) {
		b.queue = &commitQueue{server: read, lock: make(chan struct{}, 1)}
	}
	return b.queue
}

// await returns nil after a commit that began later than the call. A commit in progress does not
// count, because the caller's rows may come after that commit in the write-ahead log.
func (q *commitQueue) await(ctx context.Context, commit func() error) error {
	earlier := q.begun.Load()
	select {
	case q.lock <- struct{}{}:
		defer func() { <-q.lock }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if q.proven > earlier { // while this caller waited for the lock, another one has made such a commit
		return nil
	}
	number := q.begun.Add(1)
	if err := commit(); err != nil {
		return err
	}
	q.proven = number
	return nil
}

// commit commits a transaction that waits for the standby of the server that was read.
func (b *Barrier) commit(ctx context.Context, read Server) error {
	conn, err := b.pool.Acquire(ctx)
	if err != nil {
		return err
	}
	defer conn.Release() // the pool closes a connection whose transaction is still open
	return Confirm(ctx, conn.Conn(), read)
}

// Confirm is one commit of a [Barrier], for a caller that has a connection and no pool. It returns
// [ErrOtherServer] without a commit if conn leads to a server other than read, or to a read-only one.
// After an error, the connection may have an open transaction.
func Confirm(ctx context.Context, conn *pgx.Conn, read Server) error {
	var now Server
	var readOnly bool
	batch := &pgx.Batch{}
	batch.BeginTx(pgx.TxOptions{IsoLevel: pgx.ReadCommitted})
	batch.Queue(`SELECT pg_catalog.current_setting('transaction_read_only') = 'on', ` + Columns).QueryRow(func(row pgx.Row) error {
		return row.Scan(now.Targets(&readOnly)...)
	})
	batch.Queue(ForceWait)
	if err := conn.SendBatch(ctx, batch).Close(); err != nil {
		return err
	}
	if readOnly || !now.Is(read) {
		return ErrOtherServer
	}
	return Commit(ctx, conn.PgConn())
}
