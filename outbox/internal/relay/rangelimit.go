package relay

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

// minRange is a range of seqs that no number of dead rows can make slow.
const minRange = 1000

// rangeLimit limits the range of seqs that one read covers. Its zero value sets no limit.
//
// A held snapshot keeps the index entries of all published events, and a read from the start passes
// them all. Once that outlasts StatementTimeout, the reader crosses them in ranges. A range doubles while
// reads are quick, because billions of earlier seqs may have no entry.
//
// So a range can be far too long. The server then cancels the read. Unlike the reader's own timeout, that
// answer shows that the server has not crashed, so the position stays valid.
type rangeLimit struct {
	seqs int64

	// overhead is the time of a read of minRange, which includes the wait for a connection.
	overhead time.Duration
}

func (r *rangeLimit) isLimited() bool { return r.seqs > 0 }

// noteError begins to limit the reads after a poll that has timed out.
func (r *rangeLimit) noteError(err error) {
	if errors.Is(err, context.DeadlineExceeded) || sqlstate.IsTimeout(err) {
		r.seqs = minRange
	}
}

// apply shortens a read. The shortest one gets the whole time, because the server may just be slow.
func (r *rangeLimit) apply(c *cursor, timeout time.Duration) {
	if r.isLimited() && c.upTo-c.after > r.seqs {
		c.upTo, c.isShortened = c.after+r.seqs, true
	}
	if r.seqs > minRange {
		c.cancelAfter = max(timeout/10, time.Millisecond)
	}
}

// adapt changes the range after a read, and returns the progress of its cursor.
func (r *rangeLimit) adapt(c *cursor, got progress, err error) (progress, error) {
	switch {
	case c.cancelAfter > 0 && sqlstate.Is(err, sqlstate.Cancelled):
		r.seqs = max(min(r.seqs, c.upTo-c.after)/8, minRange)
		return progress{last: c.after, more: true}, nil
	case !r.isLimited(), err != nil, got.torn, got.more:
		return got, err
	}
	if r.seqs == minRange {
		r.overhead = c.pace.took
	}
	isQuick := c.pace.took <= 2*r.overhead+c.cancelAfter/4
	switch {
	case isQuick && c.isShortened:
		r.seqs = min(r.seqs, math.MaxInt64/2) * 2
	case isQuick && c.after == 0: // One read covers the whole table again.
		r.seqs = 0
	}
	got.last, got.more = max(c.after, c.upTo), c.isShortened
	return got, nil
}
