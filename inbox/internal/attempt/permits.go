package attempt

import (
	"context"

	"golang.org/x/sync/semaphore"
)

// permits limits how many handlers have a transaction at the same time. A nil semaphore sets no limit.
type permits struct {
	// own is set if the consumer has more workers than connections. Its workers wait here first.
	// Otherwise each transaction of another consumer would queue behind all of them.
	own *semaphore.Weighted

	// shared belongs to all consumers of a service.
	shared *semaphore.Weighted
}

// LimitTransactions lets at most n of the consumer's handlers have a transaction. Call it before the first attempt.
func (r *Runner) LimitTransactions(n int) { r.permits.own = semaphore.NewWeighted(int64(n)) }

// SharePermits makes each transaction of a handler take one of the permits. Call it before the first attempt.
//
// Such a transaction may need a second connection, for a crash mark. So the handlers of
// several consumers would deadlock if together they held the whole pool.
func (r *Runner) SharePermits(permits *semaphore.Weighted) { r.permits.shared = permits }

// SharesPermits reports whether [Runner.SharePermits] was called.
func (r *Runner) SharesPermits() bool { return r.permits.shared != nil }

func (p permits) acquire(ctx context.Context) error {
	if err := acquireOne(ctx, p.own); err != nil {
		return err
	}
	err := acquireOne(ctx, p.shared)
	if err != nil {
		releaseOne(p.own)
	}
	return err
}

func (p permits) release() {
	releaseOne(p.shared)
	releaseOne(p.own)
}

func acquireOne(ctx context.Context, s *semaphore.Weighted) error {
	if s == nil {
		return nil
	}
	return s.Acquire(ctx, 1)
}

func releaseOne(s *semaphore.Weighted) {
	if s != nil {
		s.Release(1)
	}
}
