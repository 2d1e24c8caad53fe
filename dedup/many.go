package dedup

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/postgres/pgscan"
)

// Entry is the row that [Store.ClaimMany] writes for a message.
type Entry struct {
	ConsumerID  int32
	MessageID   ID
	Fingerprint pgtype.Int8 // NULL: unknown, matches everything
	Text        pgtype.Text // the original id, if MessageID is its hash
	Outcome     handler.Outcome
	Variant     pgtype.Text // [handler.Message.Variant]; NULL: unknown
}

// Seen is the deduplication entry of a message, as [Store.SeenMany] returns it.
type Seen struct {
	Found       bool
	Outcome     handler.Outcome
	Fingerprint pgtype.Int8
	Variant     string // [handler.Message.Variant]; empty: unknown

	// AliasOf is the id of another message if this entry only stands for that message's
	// [handler.Message.AliasID].
	AliasOf string
}

// Differs reports whether the entry has a different fingerprint. It returns false if either
// fingerprint is unknown.
func (s Seen) Differs(fingerprint pgtype.Int8) bool {
	return s.Fingerprint.Valid && fingerprint.Valid && s.Fingerprint.Int64 != fingerprint.Int64
}

// ClaimMany claims several messages for one consumer in tx, and returns the newly claimed ids. Use
// it instead of [Store.Claim] if one round trip per message is too slow.
//
// If entries repeats an id, the first is claimed. It changes no setting of tx and waits for
// duplicates that other transactions hold. If a message was not claimed and has no visible
// deduplication entry, it returns [ErrNoRecord].
//
// An unclaimed message may be a mismatch, or its deduplication entry may be an alias
// ([Seen.AliasOf]). Use [Store.SeenMany] to tell these from duplicates.
//
// As with [Store.Claim], commit tx before you acknowledge, also if nothing was claimed.
// If the COMMIT's wait for a synchronous standby is cancelled, PostgreSQL still reports
// success, and a failover can lose the messages. ClaimMany cannot detect that.
func (s Store) ClaimMany(ctx context.Context, tx pgx.Tx, consumerID int32, entries []Entry, outcome handler.Outcome) (map[ID]struct{}, error) {
	if err := s.checkSchema(ctx); err != nil {
		return nil, fmt.Errorf("claim messages: %w", err)
	}
	ids, fingerprints, texts := make([]pgtype.UUID, len(entries)), make([]pgtype.Int8, len(entries)), make([]pgtype.Text, len(entries))
	variants := make([]pgtype.Text, len(entries))
	for i, e := range entries {
		ids[i], fingerprints[i], texts[i], variants[i] = pgtype.UUID{Bytes: e.MessageID, Valid: true}, e.Fingerprint, e.Text, e.Variant
	}
	claimed := make(map[ID]struct{}, len(entries))
	var id pgtype.UUID
	for isFirst := true; ; isFirst = false {
		before := len(claimed)
		err := pgscan.Each(ctx, tx, []any{&id}, func() { claimed[id.Bytes] = struct{}{} },
			s.queries().sql("claim_many"), consumerID, ids, fingerprints, texts, int16(outcome), variants)
		if err == nil && len(claimed) < len(entries) {
			err = s.checkRecorded(ctx, tx, consumerID, ids)
		}
		if err == nil {
			return claimed, nil
		}
		// A purge may have deleted records between the insert and the read. A repeat then claims them. But a
		// trigger that drops the rows gives the same error for ever. So after the first repeat, the loop goes on
		// only while each round claims another message.
		mayBePurged := errors.Is(err, ErrNoRecord) && (isFirst || len(claimed) > before)
		if !mayBePurged {
			return nil, fmt.Errorf("claim %d messages: %w", len(entries), err)
		}
	}
}

// checkRecorded verifies that all messages have a record. It makes the COMMIT of tx wait
// for a synchronous standby, which may lack those records.
func (s Store) checkRecorded(ctx context.Context, tx pgx.Tx, consumerID int32, ids []pgtype.UUID) error {
	var missing int64
	var hasStandby bool
	err := tx.QueryRow(ctx, s.queries().sql("unrecorded"), consumerID, ids).Scan(&missing, &hasStandby)
	switch {
	case err != nil:
		return err
	case missing > 0:
		return ErrNoRecord
	case hasStandby:
		_, err = tx.Exec(ctx, durable.ForceWait)
	}
	return err
}

// SeenMany returns the deduplication entries of messages that tx could not claim. Like
// [Store.ClaimMany], it is a low-level part of Semel. It only reads: without [Store.ClaimMany] and
// a commit, an entry that it returns may be lost in a failover.
func (s Store) SeenMany(ctx context.Context, tx pgx.Tx, consumerID int32, ids []ID) (map[ID]Seen, error) {
	uuids := make([]pgtype.UUID, len(ids)) // pgx cannot encode []ID unless the server describes the parameter
	for i, id := range ids {
		uuids[i] = pgtype.UUID{Bytes: id, Valid: true}
	}
	seen := make(map[ID]Seen, len(ids))
	var (
		id          pgtype.UUID
		outcome     int16
		fingerprint pgtype.Int8
		variant     string
		aliasOf     string
	)
	err := pgscan.Each(ctx, tx, []any{&id, &outcome, &fingerprint, &variant, &aliasOf}, func() {
		seen[id.Bytes] = Seen{Found: true, Outcome: handler.Outcome(outcome), Fingerprint: fingerprint, Variant: variant, AliasOf: aliasOf}
	}, s.queries().sql("seen_many"), consumerID, uuids)
	if err != nil {
		return nil, fmt.Errorf("read the records of %d messages: %w", len(ids), err)
	}
	return seen, nil
}
