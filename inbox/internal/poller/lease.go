package poller

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/semel-go/semel/internal/tables/stored"
)

// By default a row's first lease is short, so that other pollers soon take over after a crash.
// A live poller can lose such a lease too. Three rules limit the cost of that (ADR 30):
//
//   - A row gets the full lease, which outlasts an attempt, if it has failed or its last lease has expired.
//     So does a row before a call to a provider that the ledger (package calls) could not safely repeat.
//   - A poller starts no attempt on a row that it has lost: see [stored.Row.LeaseMayBeLost].
//   - After an outage, pollers give each other time to renew: see [graceTracker].

const (
	// shortLease is the default of a row's first lease.
	shortLease = 10 * time.Second

	// longHandler is the highest HandlerTimeout that allows the short lease. An attempt locks its row, so the
	// poller cannot renew the lease, and the row looks ready once that has expired. With a higher timeout it
	// could look ready for minutes, and operators would be told that no process takes it.
	longHandler = time.Minute
)

// Terms returns the durations of a first and a full lease. isDefault reports that the user has not chosen lease.
func Terms(lease time.Duration, isDefault bool, handlerTimeout time.Duration) stored.Terms {
	if isDefault && handlerTimeout <= longHandler {
		return stored.Terms{First: shortLease, Full: lease}
	}
	return stored.Terms{First: lease, Full: lease}
}

// Lease is the lease of one row, for the goroutine that runs its message. Its methods log their failures,
// because the lease then only expires.
type Lease struct {
	queue *Queue
	row   *stored.Row
}

// LeaseOf returns the lease of a row that this process has taken.
func (q *Queue) LeaseOf(row *stored.Row) Lease { return Lease{q, row} }

// ExtendLease gives the row its full lease, and implements request.Lease. The extension commits before the
// ledger records its call, so a failover that keeps that record keeps the lease too.
func (l Lease) ExtendLease(ctx context.Context) (missing time.Duration) {
	q := l.queue
	timed, cancel := context.WithTimeout(ctx, q.LockTimeout)
	defer cancel()
	if err := q.Rows.Extend(timed, q.DB.ForLeases(), l.row); err != nil {
		q.logLeaseError(ctx, err)
		return l.row.Terms.Full
	}
	return 0
}

// Renew must be called before a further attempt, because the poller cannot renew the lease while an
// attempt locks the row.
func (l Lease) Renew(ctx context.Context, failedAttempts int) {
	q, lease := l.queue, l.row.Lease()
	if failedAttempts > 0 {
		lease = l.row.Terms.Full
	}
	q.logLeaseError(ctx, q.Rows.Renew(ctx, q.DB.ForLeases(), l.row.Owner, lease, l.row.ID))
}

// Release ends the lease, so that any poller can take the row at once.
func (l Lease) Release(ctx context.Context) {
	q := l.queue
	q.logLeaseError(context.WithoutCancel(ctx), q.Rows.Release(ctx, q.DB, l.row.Owner, l.row))
}

// graceTracker decides whether an expired first lease is a sign of a crash. If this poller has been
// disconnected from the database, the lease's owner probably has been too, and may be alive. It then gets
// a grace period. It is safe for concurrent use.
type graceTracker struct {
	terms stored.Terms

	mu sync.Mutex // guards the fields below

	// lastSuccess is the time of the last successful poll, idle check or renewal. recovered is the time
	// of the first success after the last disconnection.
	lastSuccess, recovered time.Time
}

// noteSuccess records that the database has answered.
func (c *graceTracker) noteSuccess() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isDisconnected() {
		c.recovered = time.Now()
	}
	c.lastSuccess = time.Now()
}

// termsOfPoll returns the terms for the next poll. During a disconnection, and for two first leases after
// it, they include a grace period. The poll then treats a first lease as a full one, so that its owner
// has time to reconnect.
func (c *graceTracker) termsOfPoll() stored.Terms {
	c.mu.Lock()
	defer c.mu.Unlock()
	terms := c.terms
	if c.isDisconnected() || time.Since(c.recovered) < 2*terms.First {
		terms.Grace = terms.Full - terms.First
	}
	return terms
}

func (c *graceTracker) isDisconnected() bool { return time.Since(c.lastSuccess) > c.terms.First/2 }

func (q *Queue) logLeaseError(ctx context.Context, err error) {
	if err != nil && ctx.Err() == nil {
		q.Logger.WarnContext(ctx, "could not update inbox leases: they will expire", slog.Any("error", err))
	}
}
