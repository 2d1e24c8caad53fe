package dlqjobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/tables/deadletters"
	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

// editWait bounds the wait of an edit for a running handler.
const editWait = 5 * time.Second

// Edit is one correction of a dead letter's payload.
type Edit struct {
	By string
	At time.Time

	// Before is the payload that the edit replaced. Nil is a tombstone, unless Redacted is set.
	Before []byte

	// Encoded reports that Before is still encoded, because the store has no codec.
	Encoded bool

	// Redacted reports that Before was deleted together with the letter's payload.
	Redacted bool
}

// Edit replaces the payload of an open dead letter and queues its replay, in one
// transaction. A nil payload is a tombstone. By names the operator.
// The previous payload is kept, see [Store.Edits]. Headers and all other fields stay.
//
// The message keeps its id and its fingerprint, so it has one effect. A later copy
// of the original is a duplicate. Of an edit and a concurrent replay, only the
// first changes the letter. If the replay fails, the letter keeps the new payload.
//
// The command "semel dlq edit" has no codec, so use this method for encrypted payloads.
//
// The error wraps [inboxstore.ErrNoDeadLetter] if the letter is not open,
// [inboxstore.ErrRedacted], or [ErrInvalid] for a bad name. It wraps [handler.ErrCodec]
// if the codec fails, or if the letter is encoded and the store has no codec.
func (s Store) Edit(ctx context.Context, db inboxstore.DB, id int64, payload []byte, by string) error {
	if err := dlqstore.CheckOwner(by); err != nil {
		return fmt.Errorf("edit dead letter %d: %w: %w", id, ErrInvalid, err)
	}
	encoded, err := msgrow.Encode(ctx, s.codec, payload)
	if err == nil {
		err = inTx(ctx, db, func(tx pgx.Tx) error { return s.edit(ctx, tx, id, encoded, by) })
	}
	if errors.Is(err, deadletters.ErrChanged) {
		err = s.whyNotOpen(ctx, db, id)
	}
	if err != nil {
		return fmt.Errorf("edit dead letter %d: %w", id, err)
	}
	return nil
}

// edit queues the replay of an open letter, and replaces its payload on the way. The replacement is a
// callback, because the letter must be locked last to avoid deadlocks with workers. The error is
// [deadletters.ErrChanged] if the letter is missing, not open or redacted.
func (s Store) edit(ctx context.Context, tx pgx.Tx, id int64, payload msgrow.Payload, by string) error {
	// The argument true leaves out a letter whose payload is redacted.
	letters, err := pgscan.All(ctx, tx, decodeLetter, s.sql("editable_letter"), id)
	if err != nil || len(letters) == 0 {
		return cmp.Or(err, deadletters.ErrChanged)
	}
	// The query yield sets lock_timeout for the rest of the transaction.
	if _, err := tx.Exec(ctx, s.sql("yield"), editWait.Milliseconds()); err != nil {
		return err
	}
	return s.decisions.Replay(ctx, tx, letters, deadletters.Replay{
		By:   by,
		From: onlyOpen,
		Edit: func() error { return s.replacePayload(ctx, tx, id, payload, by) },
	})
}

// replacePayload locks an open letter, keeps its payload as an edit and writes the new one.
func (s Store) replacePayload(ctx context.Context, tx pgx.Tx, id int64, payload msgrow.Payload, by string) error {
	var (
		names  []string
		values [][]byte
		tags   string
	)
	err := tx.QueryRow(ctx, s.sql("lock_headers"), id).Scan((*msgrow.Names)(&names), pgscan.BytesArray(&values), &tags)
	if errors.Is(err, pgx.ErrNoRows) {
		return deadletters.ErrChanged
	}
	if err != nil {
		return err
	}

	// The key id of an encoded payload is stored among the headers. The old one moves to the edit, and that of
	// the new payload takes its place.
	before, names, values, tags := msgrow.Unmark(names, values, tags)
	if before.Encoded && s.codec == nil {
		return fmt.Errorf("%w: its payload is encoded under key id %q: edit it in a program that has the codec", handler.ErrCodec, before.KeyID)
	}
	names, values, tags = payload.Mark(names, values, tags)
	keyID := pgtype.Text{String: before.KeyID, Valid: before.Encoded}
	_, err = tx.Exec(ctx, s.sql("edit"), id, by, keyID, payload.Bytes, names, values, tags)
	return err
}

// whyNotOpen reads a letter again after its edit was refused, and returns the reason as an error.
func (s Store) whyNotOpen(ctx context.Context, db inboxstore.DB, id int64) error {
	l, err := s.letters.Load(ctx, db, id)
	switch {
	case errors.Is(err, dlq.ErrNotFound):
		return fmt.Errorf("%w: there is none with this id", inboxstore.ErrNoDeadLetter)
	case err != nil:
		return err
	case l.State != dlq.Open:
		return fmt.Errorf("%w: it is %s", inboxstore.ErrNoDeadLetter, l.State)
	case !l.RedactedAt.IsZero():
		return inboxstore.ErrRedacted
	}
	return fmt.Errorf("%w: a concurrent replay failed in the meantime", inboxstore.ErrNoDeadLetter)
}

// Edits returns the edits of a dead letter, oldest first. The first one holds the
// original payload. They are redacted and purged with their letter.
// The error wraps [handler.ErrCodec] if the store's codec cannot decode a payload.
func (s Store) Edits(ctx context.Context, db inboxstore.DB, id int64) ([]Edit, error) {
	var keys []string
	edits, err := pgscan.All(ctx, db, func(row pgx.CollectableRow) (e Edit, err error) {
		var at pgtype.Timestamptz
		var key string
		err = row.Scan(&e.By, pgscan.Time(&at), pgscan.Bytes(&e.Before), &e.Encoded, &key, &e.Redacted)
		e.At, keys = msgrow.UTC(at), append(keys, key)
		return e, err
	}, s.sql("edits"), id)
	for i := 0; i < len(edits) && err == nil && s.codec != nil; i++ {
		e := &edits[i]
		e.Before, err = msgrow.Payload{Bytes: e.Before, KeyID: keys[i], Encoded: e.Encoded}.Decode(ctx, s.codec)
		e.Encoded = false
	}
	if err != nil {
		return nil, fmt.Errorf("load the edits of dead letter %d: %w", id, err)
	}
	return edits, nil
}
