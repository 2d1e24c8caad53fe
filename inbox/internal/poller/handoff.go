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
//   - The poller delivers the rows that were handed over before those of a poll that has ended since.
//   - An INSERT without an answer may have leased a row that the poller does not know. That row is doubted:
//     see [Poller.inOrder].
//   - While an offer is open, its row may have committed already. So a poll that takes a row of that key
//     revokes the offer: its row is doubted too, and is not handed over. A poll never waits for an INSERT.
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

	// byKey has the open offers whose rows have a key. A key has one at a time.
	byKey map[pgtype.Int8]offered

	// rows are held, and due for their delivery. arrived has capacity 1, and signals a new one.
	rows    []*stored.Row
	arrived chan struct{}

	// bytes is the size of the payloads of the offers and of rows.
	bytes int

	// doubted has the rows that may have a lease, each with the time until which its INSERT may still give it one.
	doubted map[dedup.ID]time.Time

	// patience is [insertTime], except in tests. It does not change while the poller runs.
	patience time.Duration
}

func newHandoff() handoff {
	return handoff{
		byKey: make(map[pgtype.Int8]offered), arrived: make(chan struct{}, 1),
		doubted: make(map[dedup.ID]time.Time), patience: insertTime,
	}
}

// add makes a held row due for its delivery.
func (h *handoff) add(row *stored.Row) {
	h.rows, h.bytes = append(h.rows, row), h.bytes+sizeOf(row)
	signal(h.arrived)
}

// expectsCommit reports whether the INSERT of a doubted row may still commit.
func (h *handoff) expectsCommit() bool {
	for _, until := range h.doubted {
		if time.Now().Before(until) {
			return true
		}
	}
	return false
}

func sizeOf(row *stored.Row) int { return len(row.Content.Payload().Bytes) }

// offered describes the row of an offer.
type offered struct {
	id   dedup.ID
	key  pgtype.Int8
	size int

	// revoked reports that a poll has taken a row of the same key while the offer was open.
	revoked bool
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
		if mustRelease := p.endOffer(o, leased, inDoubt); mustRelease {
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
	_, keyHasOffer := h.byKey[o.key]
	_, isDoubted := h.doubted[o.id] // a running release could end its new lease
	if !h.allowed || keyHasOffer || isDoubted || h.expectsCommit() {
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
		h.byKey[o.key] = o
	}
	return true
}

// endOffer frees the room of an offer, or fills it with the leased row. It reports whether the caller must
// release that row, because the poller has stopped.
func (p *Poller) endOffer(o offered, leased *stored.Row, inDoubt bool) (mustRelease bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	h := &p.handoff
	revoked := h.byKey[o.key].revoked
	delete(h.byKey, o.key)
	h.offers--
	h.bytes -= o.size
	signal(p.changed)

	switch held := p.held[o.id]; {
	case held != nil && (leased == nil || leased.Seq == held.Seq):
		// The message is a copy, or the answer was so slow that a poll has taken the row.
	case h.stopped:
		return leased != nil
	case inDoubt:
		h.doubted[o.id] = time.Now().Add(p.queue.Terms.First)
		p.queue.Wake()
	case revoked: // the poller may have released the lease already, or may be doing so now
		h.doubted[o.id] = time.Now()
		p.queue.Wake()
	case leased != nil:
		p.held[o.id] = leased
		h.add(leased)
		p.queue.Handoffs.Add(1)
	}
	return false
}

// inOrder takes the held rows of a poll, and returns those that may follow the rows that are handed over.
// If it finds a doubted row, or cannot look for one, it lets go of them all, so that the next poll takes them
// in their order.
func (p *Poller) inOrder(ctx context.Context, taken []*stored.Row) (rows []*stored.Row, pollAgain bool, err error) {
	p.revokeOffers(taken)
	found, err := p.releaseDoubted(ctx)
	if !found && err == nil {
		return taken, false, nil
	}
	for _, row := range taken {
		p.letGo(row)
	}
	return nil, found, err
}

// letGo returns a held row. The row is doubted until its lease is released, so that no later row passes it.
func (p *Poller) letGo(row *stored.Row) {
	p.end(row, errBehindDoubted)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.handoff.doubted[row.ID] = time.Now()
}

// revokeOffers revokes the open offers for the keys of the rows that a poll has taken.
func (p *Poller) revokeOffers(taken []*stored.Row) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, row := range taken {
		if o, isOpen := p.handoff.byKey[row.Key]; isOpen {
			o.revoked = true
			p.handoff.byKey[row.Key] = o
		}
	}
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
	expectsCommit := h.expectsCommit()
	p.mu.Unlock()

	for _, row := range p.handedOver() {
		p.end(row, context.Cause(ctx))
	}
	if expectsCommit {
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

// releaseDoubted ends the leases of the doubted rows, and reports whether it has found one. It logs its error.
//
// It follows every poll until such a lease would have ended, because the INSERT may commit late. It does not
// precede the poll, because a doubted row and the next row of its key could both commit in between.
// Time alone ends no doubt, because no poll may have run meanwhile.
func (p *Poller) releaseDoubted(ctx context.Context) (found bool, err error) {
	began := time.Now()
	ids := p.doubtedIDs()
	if len(ids) == 0 {
		return false, nil
	}
	found, err = p.queue.Rows.Release(ctx, p.queue.DB, p.owner, ids...)
	if err != nil {
		if p.logged.Due() {
			p.queue.warnOfLease(ctx, err)
		}
		return false, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.handoff.doubted, func(_ dedup.ID, until time.Time) bool { return until.Before(began) })
	return found, nil
}

// doubtedIDs returns the rows that may have a lease of this poller, although it does not hold them.
func (p *Poller) doubtedIDs() []dedup.ID {
	p.mu.Lock()
	defer p.mu.Unlock()
	h := &p.handoff
	ids := slices.Collect(maps.Keys(h.doubted))
	for _, o := range h.byKey {
		if o.revoked && p.held[o.id] == nil {
			ids = append(ids, o.id)
		}
	}
	return ids
}
