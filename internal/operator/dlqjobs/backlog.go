package dlqjobs

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

// maxBlockers is the length of [Backlog.Blockers].
const maxBlockers = 5

// Backlog describes the work that is left for a job that covers stored messages. It is the state of now, and
// not that of the job's stop.
type Backlog struct {
	// Letters counts the selected dead letters that the job would still discard. Messages counts the stored
	// messages that it covers, and that are still in the inbox.
	Letters, Messages int64

	// BlockedKeys counts the keys whose first message is a dead letter or keeps failing, and is not the job's to
	// drop. Blockers has the first few of those messages.
	BlockedKeys int64
	Blockers    []Blocker

	// SameError counts the blocked keys whose first message has failed with the job's error, but has taken the
	// other path: it waits for a retry although the job discards dead letters, or the reverse.
	SameError int64

	// RetryGroup is the group of those messages if they wait for a retry. A [Remove] of that group drops them.
	RetryGroup string

	// Consumer is the name of the messages' consumer.
	Consumer string

	// Obstacle says in whole sentences why the job has stopped by itself, and whether that reason still holds.
	// It is empty for any other job.
	Obstacle string
}

// Total counts the letters and the messages.
func (b Backlog) Total() int64 { return b.Letters + b.Messages }

// Blocker is a stored message that blocks its key.
type Blocker struct {
	Seq int64
	Key string

	// LetterID is 0 if the message waits for a retry. Error is its latest error.
	LetterID int64
	Error    string
}

// Backlog returns what is left for a job that covers stored messages. It reads all stored messages of the job's
// consumer, unless the job is done or covers none.
func (s Store) Backlog(ctx context.Context, db inboxstore.DB, job *Job) (b Backlog, err error) {
	if !job.CoversMessages() || job.State == Done {
		return b, nil
	}
	options := pgx.TxOptions{IsoLevel: pgx.RepeatableRead, AccessMode: pgx.ReadOnly}
	if err := pgx.BeginTxFunc(ctx, db, options, func(tx pgx.Tx) error { return s.backlog(ctx, tx, job, &b) }); err != nil {
		return Backlog{}, fmt.Errorf("count the remaining messages of job %d: %w", job.ID, err)
	}
	return b, nil
}

func (s Store) backlog(ctx context.Context, tx pgx.Tx, job *Job, b *Backlog) (err error) {
	if b.Letters, err = pgscan.One(ctx, tx, pgx.RowTo[int64], s.sql("remaining"), job.ID); err != nil {
		return err
	}
	lanes, err := s.lanes(ctx, tx, job)
	if err != nil {
		return err
	}
	if lanes, err = s.withHeads(ctx, tx, job, lanes); err != nil {
		return err
	}
	var blocked []head
	for _, l := range lanes {
		b.Messages += l.count
		if job.Drain && job.Left() == 0 && l.isBlocked() { // a letter that the job has not reached is no blocker
			blocked = append(blocked, l.head)
		}
	}
	if err := s.addBlockers(ctx, tx, job, b, blocked); err != nil {
		return err
	}
	consumer, err := s.consumerOf(ctx, tx, job)
	b.Consumer, b.Obstacle = consumer.name, b.obstacle(job, consumer)
	return err
}

// addBlockers describes the messages that block the keys of a job.
func (s Store) addBlockers(ctx context.Context, tx pgx.Tx, job *Job, b *Backlog, blocked []head) error {
	b.BlockedKeys = int64(len(blocked))
	for _, h := range blocked[:min(len(blocked), maxBlockers)] {
		m, err := s.loadHead(ctx, tx, job, h)
		if err != nil {
			return err
		}
		blocker := Blocker{Seq: h.seq, Key: string(m.Key)}
		if m.parked {
			blocker.LetterID = m.ID
		}
		if len(m.errors) > 0 {
			blocker.Error = m.errors[0]
		}
		b.Blockers = append(b.Blockers, blocker)
	}
	ids := make([]pgtype.UUID, len(blocked))
	for i, h := range blocked {
		ids[i] = h.id
	}
	var (
		isCovered, isDead, hasSameError bool
		group                           string
	)
	return pgscan.Each(ctx, tx, []any{&isCovered, &isDead, &group, &hasSameError}, func() {
		if !isCovered || !hasSameError || isDead != (job.Action == Remove) {
			return
		}
		b.SameError++
		if !isDead {
			b.RetryGroup = group
		}
	}, s.sql("blockers"), job.ConsumerID, job.ID, ids, job.Retrying)
}

// obstacle returns [Backlog.Obstacle].
func (b Backlog) obstacle(job *Job, consumer consumerState) string {
	switch {
	case job.State != Stopped || job.Cause == ByOperator:
		return ""
	case b.Total() == 0:
		return "The messages for which the job was waiting have left the inbox since it stopped."
	case job.Cause == Blocked && b.BlockedKeys == 0:
		return "The job stopped because its keys were blocked. They no longer are, so you can continue it."
	case job.Cause == Blocked:
		return b.whyBlocked(job)
	case consumer.paused:
		return "The consumer is paused. Resume it before you continue."
	case job.Cause == NoConsumer && consumer.runs:
		return "The job stopped because the consumer was paused or not running. It is running now, so you can continue."
	case job.Cause == NoConsumer:
		return "No process of the consumer is known to be running. Start one before you continue."
	}
	return fmt.Sprintf("The job stopped because none of its messages had left the inbox for %s.", job.TryWait)
}

func (b Backlog) whyBlocked(job *Job) string {
	var sentences []string
	if b.SameError > 0 {
		path := "waits for a retry. This job discards only dead letters, so remove such messages, or continue once they have used all their attempts."
		if job.Action == Remove {
			path = "is a dead letter. This job removes only messages that wait for a retry, so discard such dead letters."
		}
		sentences = append(sentences, "The next message of "+display.Count(b.SameError, "key")+" has failed with the same error, but "+path)
	}
	switch others := b.BlockedKeys - b.SameError; {
	case others == 1:
		sentences = append(sentences, "1 key is blocked by another cause, or by a later message.")
	case others > 1:
		sentences = append(sentences, display.Count(others, "key")+" are blocked by another cause, or by a later message.")
	}
	return strings.Join(sentences, " ")
}
