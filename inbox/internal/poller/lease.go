package poller

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/inbox/internal/stored"
	"github.com/semel-go/semel/internal/pace"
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

// Renew precedes a further attempt, because the poller cannot renew the lease while an attempt locks the row.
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
	q.logLeaseError(context.WithoutCancel(ctx), q.Rows.Release(ctx, q.DB, l.row.Owner, l.row.ID))
}

// graceTracker decides whether an expired first lease is a sign of a crash. A gap is a time in which this
// poller has not reached the database. The lease's owner probably could not reach it either, and may be
// alive. It is safe for concurrent use.
type graceTracker struct {
	terms stored.Terms

	mu sync.Mutex // guards the fields below

	// lastSuccess is the time of the last successful poll, idle check or renewal.
	// recovered is the time of the first one after the last gap.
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

// termsOfPoll returns the terms for the next poll. During a gap, and for two first leases after it, they
// include a grace time. The poll then treats a first lease as a full one, so that its owner has time to
// reconnect.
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

// renewLoop renews the leases until ctx ends, three times in each first lease. After a failure it tries again
// sooner.
func (p *Poller) renewLoop(ctx context.Context) {
	first := p.queue.Terms.First
	var logged pace.Throttle
	for delay := first / 3; pace.Sleep(delay, ctx.Done()); {
		delay = first / 3
		if err := p.renew(ctx); err != nil {
			delay = first / 10
			if logged.Due() {
				p.queue.logLeaseError(ctx, err)
			}
		}
	}
}

func (p *Poller) renew(ctx context.Context) error {
	for lease, ids := range p.dueForRenewal() {
		if err := p.queue.Rows.Renew(ctx, p.queue.DB.ForLeases(), p.owner, lease, ids...); err != nil {
			return err
		}
		p.graceTracker.noteSuccess()
	}
	return nil
}

// dueForRenewal returns the ids of the rows to renew, grouped by the duration of their lease. It returns
// none if all rows were just taken, as under steady traffic. A renewal would then only disturb the batches
// that remove them.
func (p *Poller) dueForRenewal() map[time.Duration][]dedup.ID {
	p.mu.Lock()
	defer p.mu.Unlock()
	first := p.queue.Terms.First
	byLease, due := make(map[time.Duration][]dedup.ID), false
	for id, row := range p.held {
		byLease[row.Lease()] = append(byLease[row.Lease()], id)
		due = due || time.Since(row.TakenAt) > first/10
	}

	// Rows that came back unhandled are renewed too, because a shutdown releases them only after its last
	// handler has ended. end is the latest time at which such a row's lease may end, so a renewal that would
	// reach beyond it is left out.
	for id, end := range p.returned {
		if time.Until(end) > first {
			byLease[first], due = append(byLease[first], id), true
		}
	}
	if !due {
		return nil
	}
	return byLease
}

// releaseReturned ends the leases of the rows that came back unhandled. If that fails, the next poll
// tries again. A failover returns rows and breaks connections at the same time, and their keys would
// otherwise wait for the end of the lease.
func (p *Poller) releaseReturned(ctx context.Context) {
	p.mu.Lock()
	maps.DeleteFunc(p.returned, func(_ dedup.ID, end time.Time) bool { return time.Now().After(end) })
	ids := slices.Collect(maps.Keys(p.returned))
	p.mu.Unlock()
	if len(ids) == 0 {
		return
	}
	if err := p.queue.Rows.Release(ctx, p.queue.DB, p.owner, ids...); err != nil {
		if ctx.Err() != nil || p.logged.Due() {
			p.queue.logLeaseError(context.WithoutCancel(ctx), err)
		}
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, id := range ids {
		delete(p.returned, id)
	}
}

func (q *Queue) logLeaseError(ctx context.Context, err error) {
	if err != nil && ctx.Err() == nil {
		q.Logger.WarnContext(ctx, "inbox leases not updated: they will expire", slog.Any("error", err))
	}
}
