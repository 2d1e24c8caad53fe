package stored

import (
	"math"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/postgres/pgscan"
)

// Row is a row that this process holds by a lease. A lease keeps other pollers away.
// Correctness does not depend on it: the claim ensures one effect, in order.
type Row struct {
	Owner       pgtype.UUID
	Seq         int64
	ID          dedup.ID
	Key         pgtype.Int8 // Key is the result of [KeyHash].
	Fingerprint pgtype.Int8

	// LetterID, if set, is the dead letter that holds the message.
	LetterID int64

	// storedAt is the row's stored_at, as bytes. The replays of one letter may reuse its parked row and so have the
	// same Seq. This time tells them apart.
	storedAt []byte

	// Attempts counts the failed attempts. Tallies divides them by retry rule, see [Delay].
	Attempts int
	Tallies  string

	// Failing is the time since the first failure, and Age the time since the row was stored.
	Failing, Age time.Duration

	// Abandoned reports that the last lease expired, so its process may have crashed.
	Abandoned bool

	// Backlog names the backlog in which the row waits for a breaker. FromBacklog reports that a [Fetch] of
	// that backlog has taken the row, and not an ordinary poll.
	Backlog     pgtype.Text
	FromBacklog bool

	// InBacklogFor is the time since the row first joined a backlog.
	InBacklogFor time.Duration

	// IsTrial reports that the row tests a dependency: its breaker is not closed, or another process
	// created its backlog.
	IsTrial bool

	// RefusedFor is the total time for which a rate limit has delayed the message in its backlog.
	RefusedFor time.Duration

	// Suspect reports that the message may have crashed a process before it joined its backlog.
	Suspect bool

	// NeedsRepeat reports that the message has an unfinished call, which must be repeated before its
	// idempotency key expires.
	NeedsRepeat bool

	// wasRouted is the column routed as the row was taken, and reachedRoute is set by [Row.MarkRouted]. The
	// goroutine of a prepare step reads it too, when it extends the lease.
	wasRouted    bool
	reachedRoute atomic.Bool

	// Server granted the lease.
	Server durable.Server

	// Terms are those of the lease, which began after TakenAt.
	Terms   Terms
	TakenAt time.Time

	Content msgrow.Row

	// Size is the number of bytes of the stored payload.
	Size int
}

// IsRouted reports whether the message has reached a route of its own in a handler.Mux, in any process.
func (r *Row) IsRouted() bool { return r.wasRouted || r.reachedRoute.Load() }

// WasRouted reports whether the row had that mark when it was taken.
func (r *Row) WasRouted() bool { return r.wasRouted }

// MarkRouted notes that the message has reached such a route. The statement that ends or extends the
// lease writes that mark.
func (r *Row) MarkRouted() { r.reachedRoute.Store(true) }

// scan reads one row of messages_leased.sql or backlog_take.sql.
func scan(row pgx.CollectableRow, owner pgtype.UUID) (*Row, error) {
	var (
		r       = &Row{Owner: owner}
		id      pgtype.UUID
		letter  pgtype.Int8
		since   struct{ failed, stored, joined pgtype.Interval }
		refused pgtype.Interval
		tallies pgtype.Text
	)
	own := []any{
		&r.Seq, &id, &r.Key, &r.Fingerprint, &letter, pgscan.Bytes(&r.storedAt), &r.Attempts,
		pgscan.Interval(&since.failed), pgscan.Interval(&since.stored), &r.Abandoned, &tallies,
		&r.Backlog, pgscan.Interval(&refused), &r.Suspect, &r.NeedsRepeat, &r.wasRouted, pgscan.Interval(&since.joined),
	}
	err := row.Scan(append(own, r.Content.Targets()...)...)
	r.ID, r.LetterID, r.Failing, r.Age = id.Bytes, letter.Int64, max(duration(since.failed), 0), duration(since.stored)
	r.Size = r.Content.PayloadSize()
	r.Attempts = min(max(r.Attempts, 0), 1<<30) // an operator may have written any number
	r.Tallies, r.RefusedFor, r.InBacklogFor = tallies.String, duration(refused), max(duration(since.joined), 0)
	return r, err
}

// duration converts a difference of two timestamps, which has no months. It saturates at
// 292 years.
func duration(i pgtype.Interval) time.Duration {
	const longest, day = time.Duration(math.MaxInt64), 24 * time.Hour
	switch days := time.Duration(i.Days); {
	case days > longest/day-2:
		return longest
	case days < -longest/day+2:
		return -longest
	default:
		return days*day + time.Duration(i.Microseconds)*time.Microsecond
	}
}
