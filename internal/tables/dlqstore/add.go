package dlqstore

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/msgrow"
)

// errIncomplete reports a letter that lacks a required field.
var errIncomplete = errors.New("incomplete dead letter")

// Add stores a dead letter. It returns the letter's id and the number of copies of the
// message so far.
//
// It ignores ID, Consumer, State and Outcome. For a zero time of failure, it uses the database's clock.
//
// If the consumer already has a letter for the message, Add reopens it with
// this copy and sums copies and attempts. A [dlq.Mismatch] has one row per
// [dlq.Letter.Fingerprint]. Further copies of a mismatch are only counted, because an
// operator may have decided on that payload.
func (s Store) Add(ctx context.Context, tx pgx.Tx, l *dlq.Letter) (id, count int64, err error) {
	return s.add(ctx, tx, l, false)
}

// AddRouted is [Store.Add] for a message that has reached a route of its own in a [handler.Mux].
func (s Store) AddRouted(ctx context.Context, tx pgx.Tx, l *dlq.Letter) (id, count int64, err error) {
	return s.add(ctx, tx, l, true)
}

func (s Store) add(ctx context.Context, tx pgx.Tx, l *dlq.Letter, routed bool) (id, count int64, err error) {
	if err := check(l); err != nil {
		return 0, 0, err
	}
	payload, err := msgrow.Encode(ctx, s.codec, l.Message.Payload)
	if err != nil {
		return 0, 0, fmt.Errorf("store message %.64q as dead letter of consumer %d: %w", l.Message.ID, l.ConsumerID, err)
	}
	sql := s.sql("add")
	if l.Reason == dlq.Mismatch {
		sql = s.sql("add_mismatch")
	}
	if err := tx.QueryRow(ctx, sql, append(values(l, payload), routed)...).Scan(&id, &count); err != nil {
		return 0, 0, fmt.Errorf("store message %.64q as dead letter of consumer %d: %w", l.Message.ID, l.ConsumerID, err)
	}
	return id, count, nil
}

func check(l *dlq.Letter) error {
	switch {
	case l.Message == nil:
		return fmt.Errorf("store a dead letter of consumer %d: %w: it has no message", l.ConsumerID, errIncomplete)
	case l.Reason == "":
		return fmt.Errorf("store message %.64q as dead letter of consumer %d: %w: it has no reason", l.Message.ID, l.ConsumerID, errIncomplete)
	case l.Reason == dlq.Mismatch && l.Fingerprint == nil:
		return fmt.Errorf("store message %.64q as dead letter of consumer %d: %w: a mismatch must have a fingerprint", l.Message.ID, l.ConsumerID, errIncomplete)
	case l.Encoded:
		return fmt.Errorf("store message %.64q as dead letter of consumer %d: %w: its payload is still encoded, load the dead letter with a codec", l.Message.ID, l.ConsumerID, errIncomplete)
	}
	return nil
}

// Again counts a further copy of a message that is dead and has no usable id. messageID is the
// surrogate id that the inbox has derived from the message's position in its broker. Again reports
// false if there is no such dead letter.
func (s Store) Again(ctx context.Context, tx pgx.Tx, consumerID int32, messageID [16]byte) (bool, error) {
	tag, err := tx.Exec(ctx, s.sql("again"), consumerID, pgtype.UUID{Bytes: messageID, Valid: true})
	if err != nil {
		return false, fmt.Errorf("count a duplicate of dead-lettered message %x of consumer %d: %w", messageID, consumerID, err)
	}
	return tag.RowsAffected() > 0, nil
}

// Resolve closes a letter as resolved, without running a handler. It reports
// false if the letter is neither open nor replaying.
//
// It changes only the letter, so a message that is parked in the inbox still
// blocks its key. To decide on a letter of an inbox, call Store.Replay or
// Store.Discard of package inbox.
func (s Store) Resolve(ctx context.Context, tx pgx.Tx, id int64) (bool, error) {
	tag, err := tx.Exec(ctx, s.sql("resolve"), id)
	if err != nil {
		return false, fmt.Errorf("resolve dead letter %d: %w", id, err)
	}
	return tag.RowsAffected() > 0, nil
}

// QueueResolve queues the statement of [Store.Resolve] on b.
func (s Store) QueueResolve(b *pgx.Batch, id int64) { b.Queue(s.sql("resolve"), id) }

// Failure describes a failed replay to [Store.Fail].
type Failure struct {
	// Reason is the letter's new reason. A mismatch keeps its reason.
	Reason dlq.Reason

	// Attempts is how many attempts failed in this replay.
	Attempts int

	// Errors is the chain of errors of the last attempt, see [errchain.Texts].
	Errors []string

	// Routed reports that the message has reached a route of its own in a [handler.Mux].
	Routed bool
}

// Fail records a failed replay and reopens the letter. It reports false if the letter is
// neither open nor replaying.
func (s Store) Fail(ctx context.Context, tx pgx.Tx, id int64, f Failure) (bool, error) {
	if f.Reason == "" || f.Reason == dlq.Mismatch {
		return false, fmt.Errorf("record a failed replay of dead letter %d: %w: the reason cannot be %q", id, errIncomplete, f.Reason)
	}
	var a msgrow.Alterations // notes that the errors had to be cut or escaped for storage
	chain := chainValue(&a, f.Errors)
	tag, err := tx.Exec(ctx, s.sql("fail"), id, string(f.Reason), f.Attempts, chain, a.Note(), f.Routed)
	if err != nil {
		return false, fmt.Errorf("record a failed replay of dead letter %d: %w", id, err)
	}
	return tag.RowsAffected() > 0, nil
}
