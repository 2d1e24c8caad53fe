package inbox

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/inbox/internal/policy"
	"github.com/semel-go/semel/inbox/internal/stored"
	"github.com/semel-go/semel/internal/pace"
)

// By default a row's first lease is short, so that other pollers soon take over after a crash.
// A live poller can lose such a lease too. Three rules limit the cost of that (ADR 30):
//
//   - A row gets the full lease, which outlasts an attempt, if it has failed or its last lease has expired.
//     So does a row before a call to a provider that the ledger (package calls) could not safely repeat.
//   - A poller starts no attempt on a row that it has lost: see [stored.Row.MayBeLost].
//   - After an outage, pollers give each other time to renew: see [leaseClock].

const (
	// shortLease is the default of a row's first lease.
	shortLease = 10 * time.Second

	// longHandler is the highest HandlerTimeout that allows the short lease. An attempt locks its row, so the
	// poller cannot renew the lease, and the row looks ready once that has expired. With a higher timeout it
	// could look ready for minutes, and operators would be told that no process takes it.
	longHandler = time.Minute
)

// leaseTerms returns the durations of a first and a full lease. The Config must have its defaults.
// defaultLease reports that the user has not set Lease.
func (c Config) leaseTerms(defaultLease bool) stored.Terms {
	if defaultLease && c.HandlerTimeout <= longHandler {
		return stored.Terms{First: shortLease, Full: c.Lease}
	}
	return stored.Terms{First: c.Lease, Full: c.Lease}
}

// leaseClock decides whether an expired first lease is a sign of a crash. A gap is a time in which this
// poller has not reached the database. The lease's owner probably could not reach it either, and may be
// alive. It is safe for concurrent use.
type leaseClock struct {
	terms stored.Terms

	mu sync.Mutex // guards the fields below

	// reached is the time of the last successful poll, idle check or renewal.
	// recovered is the time of the first one after the last gap.
	reached, recovered time.Time
}

// noteSuccess records that the database has answered.
func (c *leaseClock) noteSuccess() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.inGap() {
		c.recovered = time.Now()
	}
	c.reached = time.Now()
}

// termsOfPoll returns the terms for the next poll. During a gap, and for two first leases after it, they
// include a grace time. The poll then treats a first lease as a full one, so that its owner has time to
// reconnect.
func (c *leaseClock) termsOfPoll() stored.Terms {
	c.mu.Lock()
	defer c.mu.Unlock()
	terms := c.terms
	if c.inGap() || time.Since(c.recovered) < 2*terms.First {
		terms.Grace = terms.Full - terms.First
	}
	return terms
}

func (c *leaseClock) inGap() bool { return time.Since(c.reached) > c.terms.First/2 }

// renewAll renews the leases until ctx ends, three times in each first lease. After a failure it tries again
// sooner.
func (p *poller) renewAll(ctx context.Context) {
	first := p.in.poller.terms.First
	var logged pace.Throttle
	for delay := first / 3; pace.Sleep(delay, ctx.Done()); {
		delay = first / 3
		if err := p.renew(ctx); err != nil {
			delay = first / 10
			if logged.Due() {
				p.in.warnOfLease(ctx, err)
			}
		}
	}
}

func (p *poller) renew(ctx context.Context) error {
	for lease, ids := range p.dueForRenewal() {
		if err := p.in.rows.Renew(ctx, p.in.watched.ForLeases(), p.owner, lease, ids...); err != nil {
			return err
		}
		p.leaseClock.noteSuccess()
	}
	return nil
}

// dueForRenewal returns the ids of the rows to renew, grouped by the duration of their lease. It returns
// none if all rows were just taken, as under steady traffic. A renewal would then only disturb the batches
// that remove them.
func (p *poller) dueForRenewal() map[time.Duration][]dedup.ID {
	p.mu.Lock()
	defer p.mu.Unlock()
	first := p.in.poller.terms.First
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

// extendLease gives a row the full lease if its attempt has failed and the retry waits in memory. Only this
// process has counted that attempt so far, so a takeover would lose the count. It does nothing for a message
// without a row.
func (m *inflight) extendLease(ctx context.Context, action policy.Action) {
	// With AttemptNow no retry waits: the engine goes on at once, for example to store the message with its count.
	staysHere := action.Failed && action.Kind != policy.AttemptNow
	if staysHere && m.Row.HasShortLease() {
		m.ExtendLease(ctx)
	}
}

// ExtendLease implements [request.Lease]. The extension commits before the ledger records its call, so a
// failover that keeps that record keeps the lease too.
func (m *inflight) ExtendLease(ctx context.Context) (missing time.Duration) {
	in, row := m.in, m.Row
	timed, cancel := context.WithTimeout(ctx, in.cfg.LockTimeout)
	defer cancel()
	if err := in.rows.Extend(timed, in.watched.ForLeases(), row); err != nil {
		in.warnOfLease(ctx, err)
		return row.Terms.Full
	}
	return 0
}

// renewLease renews the row's lease before a further attempt, because the poller cannot do so while an
// attempt locks the row.
func (m *inflight) renewLease(ctx context.Context) {
	lease := m.Row.Lease()
	if m.Failures.Attempts > 0 {
		lease = m.Row.Terms.Full
	}
	m.in.warnOfLease(ctx, m.in.rows.Renew(ctx, m.in.watched.ForLeases(), m.Row.Owner, lease, m.Row.ID))
}

// releaseReturned ends the leases of the rows that came back unhandled. If that fails, the next poll
// tries again. A failover returns rows and breaks connections at the same time, and their keys would
// otherwise wait for the end of the lease.
func (p *poller) releaseReturned(ctx context.Context) {
	p.mu.Lock()
	maps.DeleteFunc(p.returned, func(_ dedup.ID, end time.Time) bool { return time.Now().After(end) })
	ids := slices.Collect(maps.Keys(p.returned))
	p.mu.Unlock()
	if len(ids) == 0 {
		return
	}
	if err := p.in.rows.Release(ctx, p.in.watched, p.owner, ids...); err != nil {
		if ctx.Err() != nil || p.logged.Due() {
			p.in.warnOfLease(context.WithoutCancel(ctx), err)
		}
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, id := range ids {
		delete(p.returned, id)
	}
}

// release ends the leases of rows, so that any poller can take them at once. A failure is only logged.
func (in *Inbox) release(ctx context.Context, owner pgtype.UUID, ids ...dedup.ID) {
	if len(ids) > 0 {
		in.warnOfLease(context.WithoutCancel(ctx), in.rows.Release(ctx, in.watched, owner, ids...))
	}
}

func (in *Inbox) warnOfLease(ctx context.Context, err error) {
	if err != nil && ctx.Err() == nil {
		in.log().WarnContext(ctx, "inbox leases not updated: they will expire", slog.Any("error", err))
	}
}
