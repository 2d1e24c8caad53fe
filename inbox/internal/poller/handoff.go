package poller

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/inbox/internal/stored"
)

// A poll rewrites each row to lease it, and reads it back. A row that this process stores can skip both: the
// poller offers a lease, the INSERT gives it to the row, and the caller hands the row over. From then on it is
// a row like any other, so after a crash another poller takes it when that lease has ended.
//
// Four rules keep the order of a key's rows:
//
//   - The INSERT leaves the lease unused if the key has another row.
//   - While an offer is open, its row may have committed already. So the rows of that key that a poll takes
//     wait for the end of the offer.
//   - The poller delivers the rows that were handed over before those of a poll that has ended since.
//   - An INSERT without an answer may have leased a row that the poller does not know. That row is doubted:
//     see [Poller.inOrder].
//
// The poller offers no lease while other rows may be waiting for room, because new rows would starve them.
// Nor does it while the indexes keep many deleted rows, because the INSERT would read all those of its key.

// insertTime is far longer than an INSERT takes on a healthy database. A shutdown waits that long for the
// open offers, and again for the commit of a doubted row. No later poller could release their leases.
const insertTime = 500 * time.Millisecond

var errBehindDoubted = errors.New("an earlier message must be taken first")

// handoff is the state of a poller's offers. [Poller.mu] guards it.
type handoff struct {
	// allowed reports that the last poll has left no ready row behind. stopped is set when the polls have ended.
	allowed, stopped bool

	// inUse reports that a caller has asked for an offer since the last poll began.
	inUse bool

	// offers counts the offers that are open: they have not ended. Each reserves room for one row.
	offers int

	// behindOffer has an entry for the key of each open offer, with the held rows that wait for its end.
	behindOffer map[pgtype.Int8][]*stored.Row

	// rows are held, and due for their delivery. arrived has capacity 1, and signals a new one.
	rows    []*stored.Row
	arrived chan struct{}

	// bytes is the size of the payloads of the offers and of rows.
	bytes int

	// doubted has the rows that may have a lease, each with the time at which that lease should have ended.
	doubted map[dedup.ID]time.Time

	// behindDoubt has the held rows whose offer has ended in doubt. They join the rows of the next poll.
	behindDoubt []*stored.Row

	// patience is [insertTime], except in tests. It does not change while the poller runs.
	patience time.Duration
}

func newHandoff() handoff {
	return handoff{
		behindOffer: make(map[pgtype.Int8][]*stored.Row), arrived: make(chan struct{}, 1),
		doubted: make(map[dedup.ID]time.Time), patience: insertTime,
	}
}

// add makes held rows due for their delivery.
func (h *handoff) add(rows ...*stored.Row) {
	for _, row := range rows {
		h.rows, h.bytes = append(h.rows, row), h.bytes+sizeOf(row)
		signal(h.arrived)
	}
}

func sizeOf(row *stored.Row) int { return len(row.Content.Payload().Bytes) }

// offered describes the row of an offer.
type offered struct {
	id   dedup.ID
	key  pgtype.Int8
	size int
}

// Offer implements [stored.Taker].
func (q *Queue) Offer(row *stored.NewRow) *stored.Offer {
	p := q.running.Load()
	if p == nil {
		return nil
	}
	o := offered{id: row.Claim.MessageID, key: stored.KeyHash(row.Message.Key), size: len(row.Payload.Bytes)}
	if !p.openOffer(o) {
		return nil
	}
	return &stored.Offer{Owner: p.owner, Terms: q.Terms, End: func(ctx context.Context, leased *stored.Row, inDoubt bool) {
		if stopped := p.endOffer(o, leased, inDoubt); stopped && leased != nil {
			q.LeaseOf(leased).Release(ctx)
			q.Wake() // this process may have a new poller
		}
	}}
}

// openOffer reserves room for one row, if the poller may offer a lease. Offers get at most half of the
// room, so that statements that wait for a lock cannot stop the polls.
func (p *Poller) openOffer(o offered) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	q, h := p.queue, &p.handoff
	h.inUse = true
	_, keyHasOffer := h.behindOffer[o.key]
	if !h.allowed || keyHasOffer || len(h.doubted) > 0 {
		return false
	}
	hasRoom := p.freeRoom() > 0 && h.offers < q.WorkAhead/2
	hasMemory := h.bytes+o.size <= q.MaxInFlightBytes && p.sink.HasRoom(h.bytes+o.size)
	if !hasRoom || !hasMemory {
		return false
	}
	h.offers++
	h.bytes += o.size
	if o.key.Valid {
		h.behindOffer[o.key] = nil
	}
	return true
}

// endOffer frees the room of an offer, or fills it with the leased row. It reports whether the poller has
// stopped, and so has not accepted that row.
func (p *Poller) endOffer(o offered, leased *stored.Row, inDoubt bool) (stopped bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	h := &p.handoff
	behind := h.behindOffer[o.key]
	delete(h.behindOffer, o.key)
	h.offers--
	h.bytes -= o.size
	signal(p.changed)

	switch held := p.held[o.id]; {
	case h.stopped:
		return true
	case leased != nil && held != nil && held.Seq == leased.Seq:
		// The INSERT took so long that its lease has expired, and a poll has taken the row.
	case leased != nil:
		p.held[o.id] = leased
		h.add(leased)
		p.queue.Handoffs.Add(1)
	case inDoubt && held == nil: // otherwise the message is a copy
		h.doubted[o.id] = time.Now().Add(p.queue.Terms.First)
		h.behindDoubt = append(h.behindDoubt, behind...)
		p.queue.Wake()
		return false
	}
	h.add(behind...)
	return false
}

// inOrder takes the held rows of a poll, and returns those that may follow the rows that are handed over.
// If it finds a doubted row, it lets go of them all, so that the next poll takes them in their order.
func (p *Poller) inOrder(ctx context.Context, taken []*stored.Row) (rows []*stored.Row, pollAgain bool) {
	rows = p.keepBehindOffers(taken)
	if !p.releaseDoubted(ctx) {
		return rows, false
	}
	for _, row := range rows {
		p.end(row, errBehindDoubted)
	}
	return nil, true
}

// keepBehindOffers keeps the rows whose key has an open offer. It returns the others, after those of behindDoubt.
func (p *Poller) keepBehindOffers(taken []*stored.Row) (rows []*stored.Row) {
	p.mu.Lock()
	defer p.mu.Unlock()
	h := &p.handoff
	rows = slices.DeleteFunc(taken, func(row *stored.Row) bool {
		behind, hasOffer := h.behindOffer[row.Key]
		if hasOffer {
			h.behindOffer[row.Key] = append(behind, row)
		}
		return hasOffer
	})
	rows, h.behindDoubt = slices.Insert(rows, 0, h.behindDoubt...), nil
	return rows
}

// handedOver removes and returns the rows that are due for their delivery.
func (p *Poller) handedOver() (rows []*stored.Row) {
	p.mu.Lock()
	defer p.mu.Unlock()
	rows, p.handoff.rows = p.handoff.rows, nil
	for _, row := range rows {
		p.handoff.bytes -= sizeOf(row)
	}
	return rows
}

func (p *Poller) allowHandoff(allowed bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.handoff.allowed = allowed
}

// stopHandoff ends the offers, and returns the rows that are not yet delivered. ctx has ended.
// The caller of an offer that outlasts [insertTime] must release its row itself.
func (p *Poller) stopHandoff(ctx context.Context) {
	p.allowHandoff(false)
	p.awaitOffers()
	p.mu.Lock()
	h := &p.handoff
	h.stopped = true
	for _, behind := range h.behindOffer {
		h.add(behind...)
	}
	h.add(h.behindDoubt...)
	hasDoubts := len(h.doubted) > 0
	p.mu.Unlock()

	for _, row := range p.handedOver() {
		p.end(row, context.Cause(ctx))
	}
	if hasDoubts {
		time.Sleep(h.patience)
	}
}

func (p *Poller) awaitOffers() {
	hasOffers := func() bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		return p.handoff.offers > 0
	}
	for timeout := time.After(p.handoff.patience); hasOffers(); {
		select {
		case <-p.changed:
		case <-timeout:
			return
		}
	}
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
