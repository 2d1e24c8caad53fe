package primary

import (
	"context"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/internal/postgres/perpool"
)

const (
	// spareAfter is how long a renewal waits for the pool before it also asks for the spare connection.
	spareAfter = 500 * time.Millisecond

	// A pool that hands out no connection for stuckAfter is not just busy. Its process can do no
	// work, so its leases must expire, and let other processes take its messages and shards.
	stuckAfter = time.Minute
)

// ForLeases returns a view of p for renewing leases. A healthy process must not lose its leases
// because its own slow statements hold all connections. So the view's Acquire, Exec, QueryRow and SendBatch
// may use one connection beyond the schema's limit (see share.go). If the pool is busy, they use the
// spare: a temporary connection outside of the pool, which all consumers and relays on the pool share.
func (p *Pool) ForLeases() *Pool {
	return &Pool{Pool: p.Pool, common: p.common, share: p.share, forLeases: true}
}

// acquireForLeases returns a connection of the pool or the spare one, whichever comes first.
// While it asks for the spare, it keeps waiting for the pool too, because the spare may never come. The server
// may refuse a further connection, or the spare may be in use by a renewal that waits for a locked schema.
func (p *Pool) acquireForLeases(ctx context.Context) (*Conn, error) {
	ctx, stopWaiting := context.WithCancel(ctx)
	defer stopWaiting()

	// After spareAfter, the timer's goroutine asks for the spare connection. The first of the two waits that
	// ends with a connection cancels the other.
	result := make(chan *Conn, 1)
	ask := time.AfterFunc(spareAfter, func() {
		c := p.spare.acquire(ctx)
		if c != nil {
			stopWaiting()
		}
		result <- c
	})
	pooled, err := p.acquirePooled(ctx)
	if ask.Stop() { // the timer has not fired, so nothing will arrive on result
		return pooled, err
	}
	stopWaiting()
	temporary := <-result
	if temporary == nil {
		return pooled, err
	}
	if err == nil { // both waits have got a connection
		pooled.Release()
	}
	return temporary, nil
}

// spare is the temporary connection for the renewals on one pool. It is safe for concurrent use.
type spare struct {
	pool      *pgxpool.Pool
	temporary *perpool.Temporary

	mu sync.Mutex // guards the fields below

	// handedOut is how often the pool has handed out a connection, and since is when that count was first
	// seen. It starts at -1, so that the first reading sets since.
	handedOut int64
	since     time.Time
}

func newSpare(pool *pgxpool.Pool) *spare {
	return &spare{pool: pool, temporary: perpool.NewTemporary(pool, 1), handedOut: -1}
}

// acquire returns nil if the connection is not available. The caller then keeps waiting for the pool.
func (s *spare) acquire(ctx context.Context) *Conn {
	if s.isPoolStuck() {
		return nil
	}
	s.temporary.Enter() // the connection stays open until each Enter has had its Leave
	conn, err := s.temporary.Acquire(ctx)
	if err != nil {
		s.temporary.Leave()
		return nil
	}
	return &Conn{acquired: conn, temporary: s.temporary}
}

// isPoolStuck reports whether the pool has handed out no connection for stuckAfter.
func (s *spare) isPoolStuck() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if count := s.pool.Stat().AcquireCount(); count != s.handedOut {
		s.handedOut, s.since = count, time.Now()
	}
	return time.Since(s.since) >= stuckAfter
}
