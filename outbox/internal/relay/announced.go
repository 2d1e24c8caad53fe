package relay

import (
	"context"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/commitlog"
	"github.com/semel-go/semel/outbox/internal/lease"
	"github.com/semel-go/semel/outbox/internal/position"
)

// While the reader follows PostgreSQL's log (see [logReader]), the log announces each commit with the
// ids of its events. This file loads those events from the table.

// A commit appears in the log before queries can see its rows. That gap can be long if the commit
// waits for a synchronous standby. The reader checks such an unseen commit again after minUnseen or
// more. After maxUnseen, it stops following the log and polls the table.
const (
	minUnseen = 200 * time.Microsecond
	maxUnseen = 250 * time.Millisecond
)

// announcement is a commit from the log, with its events in the reader's shards.
type announcement struct {
	xid   uint32 // xid is the id of the transaction.
	ids   []*pgtype.UUID
	taken time.Time // taken is when the reader took the commit from the feed, the queue that the engine fills.
}

// readLog enqueues the events that the log has announced, and returns the delay
// before the next poll.
//
// The reader loads each event's row, so it publishes only visible and pending events. Every load asks again
// for the events of the unseen commits, which keeps an aggregate in order. Suppose that one load misses
// event 1, and the next finds event 2 of the same aggregate. Event 1 was committed earlier, so it is visible
// by then, and that load finds it too.
func (r *reader) readLog(ctx context.Context, p *plan) (delay time.Duration, err error) {
	l := r.logReader
	if !l.following { // The reader has left the log during this poll.
		return 0, nil
	}
	commits, more := l.feed.Take(r.state.streams.capacity)
	l.unseen = append(l.unseen, announcements(commits, p.grants.Leases())...)
	found := progress{more: more}
	if len(l.unseen) > 0 {
		loaded, seen, err := r.table.loadAnnounced(ctx, idsOf(l.unseen))
		if err != nil {
			return 0, err
		}
		// The zero Cursor names the reading position that the aggregate types share.
		found.taken, _, err = r.enqueue(ctx, loaded, position.Cursor{}, p.grants)
		if err != nil {
			return 0, err
		}
		found.truncated = loaded.truncated
		r.counters.fromLog.Add(int64(found.taken))
		l.unseen = slices.DeleteFunc(l.unseen, func(a announcement) bool { return seen.includes(a.xid) })
	}

	// The longer the oldest commit has been unseen, the less often the reader checks it.
	delay = r.nextPollDelay(p, found)
	var waited time.Duration
	if len(l.unseen) > 0 {
		waited = time.Since(l.unseen[0].taken)
		delay = min(delay, max(minUnseen, waited/4))
	}

	// A load that has reached its byte limit may have left out announced events. Polling finds them.
	if found.truncated || waited > maxUnseen {
		l.leave()
		return 0, nil
	}
	return delay, nil
}

// announcements keeps only the events of these leases. If the relay gains a lease later, the reader
// returns to the table, and finds the dropped events there.
func announcements(commits []commitlog.Commit, leases lease.Set) (selected []announcement) {
	now := time.Now()
	for _, c := range commits {
		a := announcement{xid: c.XID, taken: now}
		for _, e := range c.Events {
			if leases.Has(lease.Of(e.Shard)) {
				a.ids = append(a.ids, &pgtype.UUID{Bytes: e.ID, Valid: true})
			}
		}
		if len(a.ids) > 0 {
			selected = append(selected, a)
		}
	}
	return selected
}

func idsOf(announced []announcement) (ids []*pgtype.UUID) {
	for _, a := range announced {
		ids = append(ids, a.ids...)
	}
	return ids
}

// snapshot tells which committed transactions are visible.
type snapshot struct {
	next int64   // next is the first transaction id from which none is visible.
	open []int64 // open has the lower ids that are not visible either.
}

// includes reports whether a committed transaction is visible in the snapshot. It compares ids
// modulo 2³², because the log has only their low 32 bits.
func (s snapshot) includes(xid uint32) bool {
	age := int32(uint32(s.next) - xid)
	return age > 0 && !slices.Contains(s.open, s.next-int64(age))
}
