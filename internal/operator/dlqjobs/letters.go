package dlqjobs

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/tables/deadletters"
	"github.com/semel-go/semel/internal/tables/dedupstore"
)

// lockWait is how long a step of a job waits for a lock. It is shorter than the server's default
// deadlock_timeout, so that in a deadlock the job gives way before a worker fails.
const lockWait = 250 * time.Millisecond

// claimLimits apply lockWait to a discard, which may wait for a running handler. The server ends the
// transaction if it is idle for a minute.
var claimLimits = dedupstore.NewLimits(lockWait, time.Minute)

// onlyOpen is the state in which a job or an edit may change a letter. A letter that is
// replaying already belongs to an earlier decision.
var onlyOpen = []dlq.State{dlq.Open}

// changeLetters applies the action of a job to those of the letters ids that it may still change, and returns
// them. The caller holds the job's lock.
func (s Store) changeLetters(ctx context.Context, tx pgx.Tx, job *Job, ids []int64) ([]deadletters.Letter, error) {
	by, err := s.operator(ctx, tx, job)
	if err != nil {
		return nil, err
	}
	before, err := s.errorsHash(ctx, tx, job, ids)
	if err != nil {
		return nil, err
	}
	letters, err := pgscan.All(ctx, tx, decodeLetter, s.sql("open_letters"), ids, job.ID)
	if err != nil {
		return nil, err
	}
	changed, err := s.apply(ctx, tx, job, letters, by)
	if err != nil {
		return nil, err
	}
	after, err := s.errorsHash(ctx, tx, job, ids)
	if err == nil && after != before {
		return nil, deadletters.ErrChanged
	}
	return changed, err
}

// errorsHash returns a hash of the letters' errors if job is a discard. A discard waits for a running replay
// after it has read the letter, and that replay may then fail with another cause.
func (s Store) errorsHash(ctx context.Context, tx pgx.Tx, job *Job, ids []int64) (int64, error) {
	if job.Action != Discard {
		return 0, nil
	}
	return pgscan.One(ctx, tx, pgx.RowTo[int64], s.sql("errors_hash"), ids)
}

// apply runs the action of a job on open letters, and returns the letters that it changed.
// The error is [deadletters.ErrChanged] if another decision came first.
func (s Store) apply(ctx context.Context, tx pgx.Tx, job *Job, letters []deadletters.Letter, by string) ([]deadletters.Letter, error) {
	decisions := s.decisions
	switch job.Action {
	case Replay:
		return letters, decisions.Replay(ctx, tx, letters, deadletters.Replay{By: by, From: onlyOpen})
	case Discard:
		return decisions.Discard(ctx, tx, letters, deadletters.Discard{By: by, From: onlyOpen, Limits: claimLimits})
	case Assign:
		b := &pgx.Batch{}
		b.Queue(s.sql("assign"), deadletters.IDs(letters), by, job.Owner).Exec(deadletters.ChangesAll(letters))
		return letters, tx.SendBatch(ctx, b).Close()
	}
	return letters, nil // a removal starts without letters
}

// decodeLetter reads a row of queries/open_letters.sql, and derives the id under which the letter's message
// is claimed. A mismatch arrived with the id of another message, so it gets an id of its own. ReusedID is then
// the id that it arrived with.
func decodeLetter(row pgx.CollectableRow) (deadletters.Letter, error) { return scanLetter(row) }

// scanLetter is [decodeLetter] for a row with further columns, which it scans into more.
func scanLetter(row pgx.CollectableRow, more ...any) (deadletters.Letter, error) {
	var (
		l        deadletters.Letter
		id       pgtype.UUID
		text     string
		mismatch bool
	)
	err := row.Scan(append([]any{&l.ID, &l.Claim.ConsumerID, &id, &l.Claim.Fingerprint, &mismatch, &text, pgscan.Bytes(&l.Key)}, more...)...)
	l.Claim.MessageID = id.Bytes
	if mismatch {
		l.Claim.MessageID = deadletters.MismatchID(id.Bytes, l.Claim.Fingerprint.Int64)
		l.ReusedID = new(dedup.ID(id.Bytes))
	} else {
		// With inbox.Config.Shadow, a mismatch runs under a new id, and can become a letter with another reason.
		// FindReusedID recognises such a letter, and returns nil for all others.
		l.ReusedID = deadletters.FindReusedID(text, id.Bytes, l.Claim.Fingerprint)
	}
	if dedup.CheckID(text) == nil { // text is the message's id as it arrived, which may be missing or invalid
		l.Claim.Text = msgrow.IDText(text, l.Claim.MessageID)
	}
	return l, err
}
