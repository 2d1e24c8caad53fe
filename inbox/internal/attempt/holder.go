package attempt

import (
	"context"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/postgres/primary"
	"github.com/semel-go/semel/internal/tables/dedupstore"
	"github.com/semel-go/semel/internal/tables/stored"
)

// FindHolder describes the sessions that hold a lock which the message needs.
// PostgreSQL names them only while a statement waits. So one connection requests
// the locks, and a second one watches it.
func (r *Runner) FindHolder(ctx context.Context, it *Item) (session string, err error) {
	ctx, cancel := r.timed(ctx)
	defer cancel()
	tx, err := r.cfg.Pool.BeginTx(ctx, readCommitted)
	if err != nil {
		return "", err
	}
	defer func() { _ = tx.Rollback(ctx) }() // after a failure pgx closes the connection

	// The request must wait until the watcher has seen it, so the session's timeouts are turned off.
	var pid int32
	err = tx.QueryRow(ctx, `SELECT pg_backend_pid(), set_config('lock_timeout', '0', true), set_config('statement_timeout', '0', true)`).Scan(&pid, nil, nil)
	if err != nil {
		return "", err
	}

	// The watcher is outside of the pool, because searches may hold all of its connections.
	watcher := primary.SpareOf(r.cfg.Pool.Pool, primary.Probes)
	watcher.Enter()
	defer watcher.Leave()

	var request sync.WaitGroup
	defer request.Wait()
	waiting, stop := context.WithCancel(ctx)
	defer stop()
	request.Go(func() {
		defer stop()
		_ = tx.SendBatch(waiting, r.locksOf(it)).Close() // only its wait matters
	})
	for session == "" && err == nil {
		select {
		case <-waiting.Done():
			return "", nil // the request has ended, or the time is over, and no holder was seen
		case <-time.After(50 * time.Millisecond):
		}
		session, err = r.blockersOf(ctx, watcher, pid)
	}
	return session, err
}

// blockersOf describes the sessions for which the session pid waits. It holds the watcher's connection only for
// that statement, so concurrent searches and the service's readiness hardly wait for each other.
func (r *Runner) blockersOf(ctx context.Context, watcher *primary.Spare, pid int32) (sessions string, err error) {
	conn, err := watcher.Acquire(ctx, r.cfg.Schema)
	if err != nil {
		return "", err
	}
	defer conn.Release()
	err = conn.QueryRow(ctx, r.sql("blockers"), pid).Scan(&sessions)
	return sessions, err
}

// locksOf requests the locks that the engine takes for the message, in their order.
func (r *Runner) locksOf(it *Item) *pgx.Batch {
	b := &pgx.Batch{}

	// A claim sets its own timeouts, for its lock and for an idle transaction, and they cannot be turned off.
	// So each gets the time limit of the whole search.
	limits := dedupstore.NewLimits(r.cfg.StatementTimeout, r.cfg.StatementTimeout)
	r.serial.queue(b, it)
	r.handlerLock.queueAll(b, []part{{Item: it}})

	// A stored message, which has a Row, was claimed when it was stored. So its claim takes over that record.
	r.claims.QueueClaim(b, r.entry(it, handler.Processed), dedupstore.Form{HasRow: it.Row != nil}, limits)
	if it.Ordered {
		r.rows.QueueLock(b, stored.KeyHash(it.Message.Key))
	}
	r.rows.QueueLockRow(b, it.ID)
	return b
}
