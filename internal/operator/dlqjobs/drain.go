package dlqjobs

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/tables/deadletters"
)

// After its letters, a job turns to the stored messages that it covers (see [Cover]). The consumer handles
// them, and the driver only watches the head of each lane. It drops a head that has failed with the job's
// cause, which lets the next message run.

// idleWait is how long a job waits for a consumer that is not known to take messages. It may be restarting,
// or record no activity.
const idleWait = 10 * time.Second

// drain is a driver's view of the stored messages. All of it can be read again from the database.
type drain struct {
	// lanes is nil until it is loaded. A lane leaves it when it is empty.
	lanes []lane

	// due has the lanes whose heads had the job's cause at the last look.
	due []lane

	// movedAt is when a lane last got another head, and nextLook when the heads may be read again.
	movedAt, nextLook time.Time
}

// stepStored is [driver.step] for the stored messages. It drops one message, or looks for more.
func (d *driver) stepStored(ctx context.Context) (wait time.Duration, ended bool, err error) {
	if wait := time.Until(d.drain.nextLook); len(d.drain.due) == 0 && wait > 0 {
		return wait, false, nil
	}
	err = inTx(ctx, d.db, func(tx pgx.Tx) error {
		p, err := d.store.lock(ctx, tx, d.id)
		switch {
		case err != nil:
		case !p.running:
			ended = true
		case len(d.drain.due) == 0:
			ended, err = d.look(ctx, tx)
		case p.due > 0:
			wait, d.drain.movedAt = p.due, time.Now() // the job's own rate is no stall
		default:
			next := d.drain.due[0]
			d.drain.due = d.drain.due[1:]
			err = d.store.dropHead(ctx, tx, &d.job, next)
		}
		return err
	})
	if isConflict(err) { // a handler is running the message; the next look finds it again if it fails
		return 0, false, nil
	}
	return wait, ended, err
}

// look reads the heads, and ends the job if there is nothing to wait for.
func (d *driver) look(ctx context.Context, tx pgx.Tx) (ended bool, err error) {
	s, v := d.store, &d.drain
	if v.lanes == nil {
		if v.lanes, err = s.lanes(ctx, tx, &d.job); err != nil {
			return false, err
		}
	}
	began, before := time.Now(), v.lanes
	if v.lanes, err = s.withHeads(ctx, tx, &d.job, before); err != nil {
		return false, err
	}
	// A look at many lanes is slow. The factor limits looks to about a fifth of the time.
	v.nextLook = time.Now().Add(max(checkEvery/4, 4*time.Since(began)))
	if !slices.EqualFunc(before, v.lanes, func(a, b lane) bool { return a.head.seq == b.head.seq }) {
		v.movedAt = time.Now()
	}
	v.due = slices.DeleteFunc(slices.Clone(v.lanes), func(l lane) bool { return !l.head.hasCause })

	consumer, err := s.consumerOf(ctx, tx, &d.job)
	if err != nil {
		return false, err
	}
	state, cause := v.verdict(&d.job, consumer)
	if state == Running {
		return false, nil
	}
	b := &pgx.Batch{}
	if state == Done { // the database refuses to end a job that still has a list
		b.Queue(s.sql("uncover"), d.id)
	}
	b.Queue(s.sql("advance"), d.id, string(state), string(cause), "", false)
	return true, tx.SendBatch(ctx, b).Close()
}

// consumerState is the result of queries/consumer.sql.
type consumerState struct {
	name                      string
	paused, justResumed, runs bool
}

// takesMessages is false just after a resume, because a process may need a few seconds to notice that.
func (c consumerState) takesMessages() bool { return c.runs && !c.justResumed }

// consumerOf returns the state of the consumer whose stored messages a job covers, or else of the consumer of its
// next letter. The state is zero if there is no such consumer.
func (s Store) consumerOf(ctx context.Context, q pgscan.Querier, job *Job) (c consumerState, err error) {
	id := pgtype.Int4{Int32: job.ConsumerID, Valid: job.CoversMessages()}
	err = pgscan.Into(ctx, q, []any{&c.name, &c.paused, &c.justResumed, &c.runs}, s.sql("consumer"), job.ID, id)
	return c, err
}

// verdict returns the next state of a job after a look, and the cause if it stops. The first case that
// applies decides.
func (v *drain) verdict(job *Job, consumer consumerState) (State, Cause) {
	still := time.Since(v.movedAt)
	canMove := slices.ContainsFunc(v.lanes, func(l lane) bool { return !l.isBlocked() })
	switch {
	case len(v.lanes) == 0, len(v.due) == 0 && !job.Drain:
		return Done, ""
	case !canMove:
		return Stopped, Blocked
	case len(v.due) == 0 && (consumer.paused || !consumer.takesMessages() && still > min(idleWait, job.TryWait)):
		return Stopped, NoConsumer
	case still > job.TryWait:
		return Stopped, Stalled
	}
	return Running, ""
}

// dropHead discards or removes the head of a lane if it has the job's cause, and adds its letter to the job.
// The caller holds the job's lock.
func (s Store) dropHead(ctx context.Context, tx pgx.Tx, job *Job, l lane) error {
	// The statement yield sets lock_timeout, so that the job gives way to a running handler.
	if _, err := tx.Exec(ctx, s.sql("yield"), lockWait.Milliseconds()); err != nil {
		return err
	}
	current, err := s.withHeads(ctx, tx, job, []lane{l}) // the last look may be long ago
	if err != nil || len(current) == 0 || !current[0].head.hasCause {
		return err
	}
	by, err := s.operator(ctx, tx, job)
	if err != nil {
		return err
	}
	letter, err := s.drop(ctx, tx, job, current[0].head, by)
	if errors.Is(err, pgx.ErrNoRows) { // the message was handled, or has died
		return deadletters.ErrChanged
	}
	if err == nil {
		_, err = tx.Exec(ctx, s.sql("append"), job.ID, letter)
	}
	return err
}

// drop turns a stored message into a discarded dead letter, and returns the letter's id.
func (s Store) drop(ctx context.Context, tx pgx.Tx, job *Job, h head, by string) (int64, error) {
	m, err := s.loadHead(ctx, tx, job, h)
	if err != nil {
		return 0, err
	}
	if m.ID == 0 {
		waiting := deadletters.Waiting{Claim: m.Claim, ReusedID: m.ReusedID, Key: m.Key, Seq: h.seq, Errors: m.errors}
		return s.decisions.Remove(ctx, tx, waiting, by, claimLimits)
	}
	from := onlyOpen
	if job.Action == Remove { // a message that retries has a letter only if it is a replay
		from = []dlq.State{dlq.Replaying}
	}
	discarded, err := s.decisions.Discard(ctx, tx, []deadletters.Letter{m.Letter}, deadletters.Discard{By: by, From: from, Limits: claimLimits})
	if err == nil && len(discarded) == 0 {
		err = deadletters.ErrChanged
	}
	return m.ID, err
}
