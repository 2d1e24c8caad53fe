package actions

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/internal/tables/deadletters"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

// An operator decides on the state that a view, such as a page of the console, has shown. Another decision
// can commit between the view's read and the action's lock, so only a comparison under that lock is
// reliable.
//
// The actions on dead letters and bulk jobs are public API, and have no parameter for the version that was
// shown. So this file wraps the database that they receive, and the wrapper's transaction makes the
// comparison.

// Seen is the version of an event that a view showed to the operator. An action with
// a Seen returns [ErrUnchanged] for any other version. With nil, it applies to the current one.
type Seen struct {
	Attempts int64
}

// AsSeen returns the database for a replay, discard, reopening or edit of this letter. That action
// fails with [inbox.ErrNoDeadLetter] if the letter's state or attempts have changed.
func (s Store) AsSeen(db inboxstore.DB, letter *dlq.Letter) inboxstore.DB {
	return s.AsReviewed(db, letter, Review{})
}

// AsReviewed is [Store.AsSeen] for an action whose warnings come from r. The action also fails if a decision on
// a call of the letter's message has changed since that review.
func (s Store) AsReviewed(db inboxstore.DB, letter *dlq.Letter, r Review) inboxstore.DB {
	guard := letterGuard{sql: s.sql, seen: letter}
	if i := slices.IndexFunc(r.messages, func(m reviewed) bool { return m.letter == letter.ID }); i >= 0 && r.hasReadCalls {
		guard.message = &r.messages[i]
	}
	return letterDB{DB: db, guard: guard}
}

// letterDB wraps each transaction that it begins in a [letterTx].
type letterDB struct {
	inboxstore.DB
	guard letterGuard
}

func (db letterDB) BeginTx(ctx context.Context, options pgx.TxOptions) (pgx.Tx, error) {
	tx, err := db.DB.BeginTx(ctx, options)
	if err != nil {
		return nil, err
	}
	return letterTx{Tx: tx, letterGuard: db.guard}, nil
}

// letterTx is a transaction that knows the dead letter as the operator saw it. When the action is about to
// lock the letter, it calls QueueGuard: see [control.LetterGuard].
type letterTx struct {
	pgx.Tx
	letterGuard
}

var _ control.LetterGuard = letterTx{}

// letterGuard compares a dead letter, and the calls of its message, with what the operator saw.
type letterGuard struct {
	sql     sqlfiles.Set
	seen    *dlq.Letter
	message *reviewed // nil if the calls are not compared
}

func (g letterGuard) QueueGuard(b *pgx.Batch) *pgx.QueuedQuery {
	lock := b.Queue(g.sql("lock_letter"), g.seen.ID, string(g.seen.State), g.seen.Attempts)
	if g.message == nil {
		return lock
	}
	lock.Exec(deadletters.ChangesAll([]deadletters.Letter{{ID: g.seen.ID}}))

	// A statement of its own sees a decision that has committed during the wait for the lock.
	return b.Queue(g.sql("same_decisions"), g.message.consumerID, g.message.claimedAs, g.message.decisions)
}

// ResumeJob is [dlqjobs.Store.Resume] for a job that a view has shown. It returns [ErrUnchanged] if the job
// was stopped since. If the job is running, the operator takes it over. The caller then calls
// [dlqjobs.Store.Drive].
func (s Store) ResumeJob(ctx context.Context, db inboxstore.DB, seen *dlqjobs.Job, by string) error {
	return pgx.BeginTxFunc(ctx, db, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, s.sql("lock_job"), seen.ID)
		if err != nil {
			return fmt.Errorf("lock job %d: %w", seen.ID, err)
		}
		job, err := s.jobs.Job(ctx, nested{tx}, seen.ID)
		switch {
		case err != nil || job.State == dlqjobs.Done:
			return err
		case job.State == dlqjobs.Running:
			_, err = s.jobs.TakeOver(ctx, nested{tx}, seen.ID, by)
			return err
		case !job.EndedAt.Equal(seen.EndedAt):
			return ErrUnchanged
		}
		_, err = s.jobs.Resume(ctx, nested{tx}, seen.ID, by)
		return err
	})
}

// nested is a database whose transactions are savepoints of an open one.
type nested struct{ pgx.Tx }

func (n nested) BeginTx(ctx context.Context, _ pgx.TxOptions) (pgx.Tx, error) { return n.Begin(ctx) }
