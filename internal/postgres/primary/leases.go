package primary

import (
	"context"
	"errors"
	"time"
)

// A pool that hands out no connection for stuckAfter is not just busy. Its process can do no
// work, so its leases must expire, and let other processes take its messages and shards.
const stuckAfter = time.Minute

var errStuck = errors.New("the pool is stuck")

// ForLeases returns a view of p for renewing leases. A healthy process must not lose its leases
// because its own slow statements hold all connections. So the view's Acquire, Exec, QueryRow and SendBatch
// may use one connection beyond the schema's limit (see [Pool.ShareOf]). If the pool is busy, they use a [Spare].
func (p *Pool) ForLeases() *Pool {
	view := *p
	view.forLeases = true
	return &view
}

// acquireSpareForLeases returns a spare connection, unless the pool is stuck.
func (p *Pool) acquireSpareForLeases(ctx context.Context) (*Conn, error) {
	if p.isStuck() {
		return nil, errStuck
	}
	return p.spare.Acquire(ctx, p.schema)
}

// isStuck reports whether the pool has handed out no connection for stuckAfter.
func (p *Pool) isStuck() bool {
	count := p.Stat().AcquireCount()
	p.mu.Lock()
	defer p.mu.Unlock()
	if count > p.handedOut {
		p.handedOut, p.handedOutSince = count, time.Now()
	}
	return time.Since(p.handedOutSince) >= stuckAfter
}
