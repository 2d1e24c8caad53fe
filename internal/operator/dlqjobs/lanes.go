package dlqjobs

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/operator/retrying"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/tables/deadletters"
	"github.com/semel-go/semel/internal/tables/stored"
)

// passingFailure is how long the retries of a message may last before it counts as blocking its key.
const passingFailure = 30 * time.Second

// lane is a sequence of stored messages that a job covers, of which only the first can run. If the job
// drains, that is a key up to its last covered message. Otherwise each message is a lane of its own.
type lane struct {
	// One of key and message is set.
	key     pgtype.Int8
	message pgtype.UUID

	// last is the seq of the last covered message. count is the number of them when the lane was loaded.
	last, count int64

	head head
}

// head is the first stored message of a lane. The job need not cover it: it may have been committed late.
type head struct {
	seq int64
	id  pgtype.UUID

	// hasCause reports that the job covers the message, and that it has failed with the job's cause.
	// stuck reports that it is a dead letter, or keeps failing.
	hasCause, stuck bool
}

// isBlocked reports whether the lane needs another decision.
func (l *lane) isBlocked() bool { return l.head.stuck && !l.head.hasCause }

// lanes returns the lanes of the covered messages that are still stored, without their heads.
func (s Store) lanes(ctx context.Context, q pgscan.Querier, job *Job) ([]lane, error) {
	return pgscan.All(ctx, q, func(row pgx.CollectableRow) (l lane, err error) {
		err = row.Scan(&l.key, &l.message, &l.last, &l.count)
		return l, err
	}, s.sql("lanes"), job.ConsumerID, job.ID, job.Drain)
}

// withHeads returns a copy of lanes with their current heads. It leaves out the lanes that are empty.
func (s Store) withHeads(ctx context.Context, q pgscan.Querier, job *Job, lanes []lane) ([]lane, error) {
	keys, messages, lasts := make([]pgtype.Int8, len(lanes)), make([]pgtype.UUID, len(lanes)), make([]int64, len(lanes))
	for i, l := range lanes {
		keys[i], messages[i], lasts[i] = l.key, l.message, l.last
	}
	return pgscan.All(ctx, q, func(row pgx.CollectableRow) (lane, error) {
		var index int
		var h head
		err := row.Scan(&index, &h.seq, &h.id, &h.hasCause, &h.stuck)
		l := lanes[index]
		l.head = h
		return l, err
	}, s.sql("heads"), job.ConsumerID, retrying.SearchPattern(job.Search), keys, messages, lasts, job.Retrying, job.Filter.Group,
		stored.Interval(passingFailure), job.ID)
}

// storedMessage is a row of queries/stored_message.sql. The ID of its Letter is 0 if it has no dead letter.
type storedMessage struct {
	deadletters.Letter
	errors []string
	parked bool
}

// loadHead returns [pgx.ErrNoRows] if the message has left the inbox.
func (s Store) loadHead(ctx context.Context, q pgscan.Querier, job *Job, h head) (storedMessage, error) {
	return pgscan.One(ctx, q, func(row pgx.CollectableRow) (m storedMessage, err error) {
		m.Letter, err = scanLetter(row, &m.errors, &m.parked)
		if last := len(m.errors) - 1; last >= 0 && stored.IsTallies(m.errors[last]) {
			m.errors = m.errors[:last]
		}
		return m, err
	}, s.sql("stored_message"), job.ConsumerID, h.id)
}
