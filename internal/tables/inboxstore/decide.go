package inboxstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/tables/deadletters"
	"github.com/semel-go/semel/internal/tables/dedupstore"
	"github.com/semel-go/semel/internal/tables/stored"
)

// decisionLimits let a decision wait 5 seconds for a running handler of its message. The server ends the
// decision's transaction if it is idle for a minute, which frees the locks of a frozen process.
var decisionLimits = dedupstore.NewLimits(5*time.Second, time.Minute)

// undecided lists the states in which a letter can be replayed or discarded.
var undecided = []dlq.State{dlq.Open, dlq.Replaying}

// Replay queues the message of a dead letter for any process of its consumer. A parked
// message keeps its place; any other goes to the end of its key. By names the operator.
// If the message is queued already, Replay does nothing.
//
// The error wraps [ErrNoDeadLetter] or [ErrRedacted] if the letter cannot be replayed.
func (s Store) Replay(ctx context.Context, db DB, id int64, by string) error {
	return s.decide(ctx, db, id, "replay", func(ctx context.Context, letter *dlq.Letter) error {
		switch letter.State {
		case dlq.Replaying: // queue the message again only if its row is missing
			if waiting, err := s.waits(ctx, db, letter); waiting || err != nil {
				return err
			}
		case dlq.Discarded:
			return fmt.Errorf("%w: it is discarded; reopen it instead", ErrNoDeadLetter)
		}
		return s.Enqueue(ctx, db, letter, by, new(stored.Row), 0) // no owner and no lease, so any poller may take it
	})
}

// IsReplaying reports whether the message of a dead letter is queued in the inbox. A letter
// in the state [dlq.Replaying] may have no queued message, if its row was deleted manually.
// [Store.Replay] restores such a row.
func (s Store) IsReplaying(ctx context.Context, db DB, letter *dlq.Letter) (bool, error) {
	if letter.State != dlq.Replaying {
		return false, nil
	}
	waiting, err := s.waits(ctx, db, letter)
	if err != nil {
		return false, fmt.Errorf("look for the message of dead letter %d in the inbox: %w", letter.ID, err)
	}
	return waiting, nil
}

// waits reports whether the message of a dead letter is in the inbox.
func (s Store) waits(ctx context.Context, db DB, letter *dlq.Letter) (bool, error) {
	id := pgtype.UUID{Bytes: deadletters.ReplayID(letter), Valid: true}
	return pgscan.One(ctx, db, pgx.RowTo[bool], s.sql("is_waiting"), letter.ConsumerID, id)
}

// Discard records that a dead message will not be handled, and unblocks its key. By
// names the operator. The error wraps [ErrNoDeadLetter] if a replay or another decision
// came first.
func (s Store) Discard(ctx context.Context, db DB, id int64, by string) error {
	return s.decide(ctx, db, id, "discard", func(ctx context.Context, letter *dlq.Letter) error {
		if !slices.Contains(undecided, letter.State) {
			return fmt.Errorf("%w: it is %s", ErrNoDeadLetter, letter.State)
		}
		return inDecisionTx(ctx, db, func(tx pgx.Tx) error {
			discard := deadletters.Discard{By: by, From: undecided, Limits: decisionLimits}
			discarded, err := s.decisions.Discard(ctx, tx, []deadletters.Letter{toDecide(letter)}, discard)
			if err == nil && len(discarded) == 0 {
				return fmt.Errorf("%w: a replay was faster", ErrNoDeadLetter)
			}
			return err
		})
	})
}

// Reopen reverses a discard: it queues the message of the dead letter again,
// behind the other messages of its key. By names the operator.
//
// The error wraps [ErrNoDeadLetter] if the letter does not exist or is not
// discarded, and [ErrRedacted] if its payload was deleted.
func (s Store) Reopen(ctx context.Context, db DB, id int64, by string) error {
	return s.decide(ctx, db, id, "reopen", func(ctx context.Context, letter *dlq.Letter) error {
		if letter.State != dlq.Discarded {
			return fmt.Errorf("%w: it is %s, not discarded", ErrNoDeadLetter, letter.State)
		}
		if !letter.RedactedAt.IsZero() {
			return ErrRedacted
		}
		return inDecisionTx(ctx, db, func(tx pgx.Tx) error {
			// Row is set only for its side effect: the decision then fails if a trigger drops the inserted row.
			replay := deadletters.Replay{By: by, From: []dlq.State{dlq.Discarded}, Row: new(stored.Row)}
			return s.decisions.Reopen(ctx, tx, toDecide(letter), replay)
		})
	})
}

// decide loads a dead letter, passes it to f and names the operation in any error.
func (s Store) decide(ctx context.Context, db DB, id int64, operation string, f func(context.Context, *dlq.Letter) error) error {
	letter, err := s.letters.Load(ctx, db, id)
	if errors.Is(err, dlq.ErrNotFound) {
		err = fmt.Errorf("%w: there is none with this id", ErrNoDeadLetter)
	}
	if err == nil {
		err = f(ctx, letter)
	}
	if err != nil {
		return fmt.Errorf("%s dead letter %d: %w", operation, id, err)
	}
	return nil
}

// Enqueue puts the message of a dead letter into the inbox, in one transaction with the
// letter's new state, replaying. It notes the message's place in row. If row has an owner,
// that owner gets a lease, so that inbox.Inbox.Replay can handle the message itself.
func (s Store) Enqueue(ctx context.Context, db DB, letter *dlq.Letter, by string, row *stored.Row, leaseFor time.Duration) error {
	if !slices.Contains(undecided, letter.State) {
		return fmt.Errorf("%w: it is %s", ErrNoDeadLetter, letter.State)
	}
	if !letter.RedactedAt.IsZero() {
		return ErrRedacted
	}
	return inDecisionTx(ctx, db, func(tx pgx.Tx) error {
		replay := deadletters.Replay{By: by, From: undecided, Lease: stored.Lease{Owner: row.Owner, For: leaseFor}, Row: row}
		return s.decisions.Replay(ctx, tx, []deadletters.Letter{toDecide(letter)}, replay)
	})
}

// Remove takes waiting messages out of the inbox, for example messages that were
// stored by mistake. The records come from [Store.List] or [Store.Load].
// By names the operator who decided it.
//
// Each message becomes a discarded dead letter with reason [dlq.Removed], so
// [Store.Reopen] can bring it back. If it already has a dead letter, Remove discards
// that one. The id stays on record as skipped: a later copy is a duplicate.
// The remaining messages of its key keep their order.
//
// Remove returns the ids of the dead letters by [Record.Seq], also with an error.
// It leaves out a message that was handled or died after its record was read.
// The same holds for a timer that was cancelled or taken by a process.
// It is safe beside running consumers. It waits up to 5 seconds for a running handler,
// and then returns an error.
func (s Store) Remove(ctx context.Context, db DB, records []Record, by string) (map[int64]int64, error) {
	// Newest first: removing the head of a key lets a poller take the next message.
	records = slices.SortedFunc(slices.Values(records), func(a, b Record) int { return cmp.Compare(b.Seq, a.Seq) })
	letters := make(map[int64]int64, len(records))
	for i := range records {
		r := &records[i]
		switch id, err := s.removeRecord(ctx, db, r, by); {
		case err == nil:
			letters[r.Seq] = id
		case !errors.Is(err, ErrNotFound) && !errors.Is(err, ErrNoDeadLetter):
			return letters, fmt.Errorf("remove message at seq %d of consumer %q: %w", r.Seq, r.Consumer, err)
		}
	}
	return letters, nil
}

// removeRecord removes one message and returns the id of its dead letter.
func (s Store) removeRecord(ctx context.Context, db DB, r *Record, by string) (letterID int64, err error) {
	if r.Message == nil {
		return 0, errors.New("the record has no message: pass a record from List or Load")
	}
	if r.DeadLetterID != 0 {
		return r.DeadLetterID, s.Discard(ctx, db, r.DeadLetterID, by)
	}

	// This letter is not stored. It only serves to derive two values, as for a real letter: the message's claim
	// ([deadletters.EntryOf]), and for a mismatch the id under which it has arrived ([deadletters.ReusedID]).
	letter := &dlq.Letter{ConsumerID: r.ConsumerID, MessageID: r.MessageID, Fingerprint: r.Fingerprint, Message: r.Message}
	waiting := deadletters.Waiting{Claim: deadletters.EntryOf(letter), ReusedID: deadletters.ReusedID(letter), Key: r.Message.Key, Seq: r.Seq, Errors: r.Errors}
	err = inDecisionTx(ctx, db, func(tx pgx.Tx) (err error) {
		letterID, err = s.decisions.Remove(ctx, tx, waiting, by, decisionLimits)
		return err
	})
	if errors.Is(err, pgx.ErrNoRows) {
		return 0, ErrNotFound
	}
	return letterID, err
}

func toDecide(letter *dlq.Letter) deadletters.Letter {
	return deadletters.Letter{ID: letter.ID, Claim: deadletters.EntryOf(letter), ReusedID: deadletters.ReusedID(letter), Key: letter.Message.Key}
}

// inDecisionTx runs f in a transaction, and translates the errors of package deadletters for
// an operator. READ COMMITTED lets f see the messages that were stored while it waited for a lock.
func inDecisionTx(ctx context.Context, db DB, f func(pgx.Tx) error) error {
	err := pgx.BeginTxFunc(ctx, db, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, f)
	if errors.Is(err, deadletters.ErrChanged) {
		return fmt.Errorf("%w: a concurrent replay or operator action changed it", ErrNoDeadLetter)
	}
	if errors.Is(err, deadletters.ErrHandled) {
		return fmt.Errorf("%w: the dead letter's message was already handled", ErrNoDeadLetter)
	}
	if claim, ok := errors.AsType[*deadletters.ClaimError](err); ok && sqlstate.Is(claim.Err, sqlstate.LockTimeout) {
		return fmt.Errorf("its message is being handled; try again later: %w", claim.Err)
	}
	return err
}
