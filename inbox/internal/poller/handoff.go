package poller

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/inbox/internal/stored"
)

// A poll rewrites each row to lease it, and reads it back. A row that this process stores can skip both: the
// poller offers a lease, the INSERT gives it to the row, and the caller hands the row over. From then on it is
// a row like any other, so after a crash another poller takes it when that lease has ended.
//
// Three rules keep the order of a key's rows:
//
//   - The INSERT leaves the lease unused if the key has another row.
//   - The poller delivers the rows that were handed over before those of a poll that has ended since.
//   - An INSERT without an answer may have leased a row that the poller does not know. That row is doubted:
//     see [Poller.releaseDoubted].
//
// The poller offers no lease while other rows may be waiting for room, because new rows would starve them.
// Nor does it while the indexes keep many deleted rows, because the INSERT would read all those of its key.

var errBehindDoubted = errors.New("an earlier message must be taken first")

// handoff is the state of a poller's offers. [Poller.mu] guards it.
type handoff struct {
	// allowed reports that the last poll has left no ready row behind. stopped is set when the polls have ended.
	allowed, stopped bool

	// inUse reports that a caller has asked for an offer since the last poll began.
	inUse bool

	// offers counts the offers that have not ended. Each reserves room for one row.
	offers int

	// rows are held, and not yet delivered. arrived has capacity 1, and signals a new one.
	rows    []*stored.Row
	arrived chan struct{}

	// bytes is the size of the payloads of the offers and of rows.
	bytes int

	// doubted has the rows that may have a lease, each with the time at which that lease should have ended.
	doubted map[dedup.ID]time.Time
}

func newHandoff() handoff {
	return handoff{arrived: make(chan struct{}, 1), doubted: make(map[dedup.ID]time.Time)}
}

// Offer implements [stored.Taker].
func (q *Queue) Offer(id dedup.ID, size int) *stored.Offer {
	p := q.running.Load()
	if p == nil || !p.reserveOffer(size) {
		return nil
	}
	return &stored.Offer{Owner: p.owner, Terms: q.Terms, End: func(ctx context.Context, leased *stored.Row, inDoubt bool) {
		if stopped := p.endOffer(id, size, leased, inDoubt); stopped && leased != nil {
			q.LeaseOf(leased).Release(ctx)
			q.Wake() // this process may have a new poller
		}
	}}
}

// reserveOffer reserves room for one row, if the poller may offer a lease. Offers get at most half of the
// room, so that statements that wait for a lock cannot stop the polls.
func (p *Poller) reserveOffer(size int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	q, h := p.queue, &p.handoff
	h.inUse = true
	if !h.allowed || len(h.doubted) > 0 {
		return false
	}
	hasRoom := p.freeRoom() > 0 && h.offers < q.WorkAhead/2
	hasMemory := h.bytes+size <= q.MaxInFlightBytes && p.sink.HasRoom(h.bytes+size)
	if !hasRoom || !hasMemory {
		return false
	}
	h.offers++
	h.bytes += size
	return true
}

// endOffer frees the room of an offer, or fills it with the leased row. It reports whether the poller has
// stopped, and so has not accepted that row.
func (p *Poller) endOffer(id dedup.ID, size int, leased *stored.Row, inDoubt bool) (stopped bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	h := &p.handoff
	h.offers--
	switch held := p.held[id]; {
	case h.stopped:
	case leased != nil && held != nil && held.Seq == leased.Seq:
		// The INSERT took so long that its lease has expired, and a poll has taken the row.
	case leased != nil:
		p.held[id], h.rows = leased, append(h.rows, leased)
		p.queue.Handoffs.Add(1)
		signal(h.arrived)
		return false
	case inDoubt && held == nil: // otherwise the message is a copy
		h.doubted[id] = time.Now().Add(p.queue.Terms.First)
		p.queue.Wake()
	}
	h.bytes -= size
	signal(p.changed)
	return h.stopped
}

func (p *Poller) allowHandoff(allowed bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.handoff.allowed = allowed
}

// stopHandoff refuses further rows, and returns those that are not yet delivered. ctx has ended. It does not
// wait for the open offers, because their callers release a late row themselves.
func (p *Poller) stopHandoff(ctx context.Context) {
	p.mu.Lock()
	p.handoff.allowed, p.handoff.stopped = false, true
	p.mu.Unlock()
	for _, row := range p.handedOver() {
		p.end(row, context.Cause(ctx))
	}
}

// handedOver removes and returns the rows that wait for their delivery.
func (p *Poller) handedOver() (rows []*stored.Row) {
	p.mu.Lock()
	defer p.mu.Unlock()
	rows, p.handoff.rows = p.handoff.rows, nil
	for _, row := range rows {
		p.handoff.bytes -= len(row.Content.Payload().Bytes)
	}
	return rows
}

// releaseDoubted ends the leases of the doubted rows, and reports whether it has found one.
//
// It follows every poll until such a lease would have ended, because the INSERT may commit late. It does not
// precede the poll, because a doubted row and the next row of its key could both commit in between.
func (p *Poller) releaseDoubted(ctx context.Context) (found bool) {
	p.mu.Lock()
	maps.DeleteFunc(p.handoff.doubted, func(_ dedup.ID, end time.Time) bool { return time.Now().After(end) })
	ids := slices.Collect(maps.Keys(p.handoff.doubted))
	p.mu.Unlock()
	if len(ids) == 0 {
		return false
	}
	found, err := p.queue.Rows.Release(ctx, p.queue.DB, p.owner, ids...)
	if err != nil && p.logged.Due() {
		p.queue.warnOfLease(ctx, err)
	}
	return found
}
