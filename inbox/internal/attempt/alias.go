package attempt

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/tables/deadletters"
	"github.com/semel-go/semel/internal/tables/stored"
)

// This file keeps a message with two ids from taking effect once under each.
//
// A RabbitMQ message can have one id in its property message_id, and another in a header. The engine claims
// it under the property, and has the header's id in Message.AliasID. But a copy without the property is
// claimed under the header, and a database can hold old records under the header even of messages that
// had both ids. The two claims would not conflict, so both would run the handler.
//
// So the engine also looks for a record under the second id, and writes one there together with the
// claim. That record is an alias. If a message later arrives whose own id is the alias, and its content
// differs, it replaces the alias. Otherwise it becomes a dead letter ambiguous_id.

// aliasRecord is another id under which a message may be on record.
type aliasRecord struct {
	id dedup.ID

	// name is the id as text, for the error in a dead letter.
	name string

	// replay is set if id is a [deadletters.MismatchID]. former is set if id is [Identity.FormerID]: another id under
	// which this very message may have become a dead letter.
	replay, former bool

	// claimed reports that this transaction wrote the alias. seen is the record under id.
	claimed bool
	seen    dedup.Seen
}

// hasOwnRecord reports whether a message is on record under the id, and not only an alias.
func (a *aliasRecord) hasOwnRecord() bool { return a.seen.Found && a.seen.AliasOf == "" }

// HasAliases reports whether the claim involves further ids, and so needs more than one statement.
// Besides a second and a former id, these are the id that earlier releases derived from the position in Kafka
// (ByPosition), and the id under which a mismatch arrived (ReusedID). ReplaceAlias means that the message's own
// id is on record as another message's alias.
func (it *Item) HasAliases() bool {
	return it.Alias != "" || it.FormerID != dedup.ID{} || it.ByPosition != nil || it.Plan.ReplaceAlias || it.ReusedID != nil
}

// aliasRecords lists the other ids under which the message may be on record. If the message has a second
// id, that one comes first.
func (it *Item) aliasRecords() (records []*aliasRecord) {
	addReplay := func(id dedup.ID, name string) {
		if it.Fingerprint.Valid {
			records = append(records, &aliasRecord{id: deadletters.MismatchID(id, it.Fingerprint.Int64), name: name, replay: true})
		}
	}
	if it.Alias != "" {
		records = append(records, &aliasRecord{id: dedup.MessageID(it.Alias), name: it.Alias})
		addReplay(dedup.MessageID(it.Alias), it.Alias)
	}
	if it.Plan.ReplaceAlias { // the message may be on record as a replayed mismatch of that alias
		addReplay(it.ID, it.Message.ID)
	}
	if it.FormerID != (dedup.ID{}) {
		records = append(records, &aliasRecord{id: it.FormerID, former: true})
	}
	return records
}

// claimAliases is the last step of [transaction.claim]. It records the message's other ids, if it has any.
func (tx *transaction) claimAliases(ctx context.Context, p *part) result.Result {
	if !p.HasAliases() {
		return result.Result{}
	}
	tx.limit(tx.runner.cfg.LockTimeout + tx.runner.cfg.StatementTimeout)
	if tx.isBatch() { // a batch keeps its own, short lock_timeout
		return tx.runner.writeAliases(ctx, tx, p.Item, nil)
	}
	return tx.runner.writeAliases(ctx, tx, p.Item, tx.runner.limits.Lock())
}

// writeAliases records the other ids of a claimed message. If the result stops the attempt, the caller
// must roll the claim back. A nil lockTimeout keeps the limit of tx.
func (r *Runner) writeAliases(ctx context.Context, tx pgx.Tx, it *Item, lockTimeout any) result.Result {
	if res := r.checkPosition(ctx, tx, it); res.Stops() {
		return res
	}
	records := it.aliasRecords()
	b := &pgx.Batch{}
	if it.ReusedID != nil {
		r.rows.QueueKeepReused(b, *it.ReusedID, r.entry(it, handler.Superseded))
	}
	for _, a := range records {
		// The second column exists only to restore lock_timeout, so the scan skips it.
		b.Queue(r.sql("alias_claim"), r.consumer, a.id, it.Fingerprint, it.claimedName(), lockTimeout).
			QueryRow(func(row pgx.Row) error { return row.Scan(&a.claimed, nil) })
		r.claims.QueueSeen(b, r.consumer, a.id, &a.seen)
	}
	if b.Len() == 0 {
		return result.Result{}
	}
	if err := tx.SendBatch(ctx, b).Close(); err != nil {
		return result.Failure(ctx, result.ClaimFailed, fmt.Errorf("claim the message's alias: %w", err))
	}
	// A stored message loses its second id, so previewAliases could not look for that id's calls later.
	if it.Plan.Work == result.Store && len(records) > 0 {
		return either(r.findCalls(ctx, tx, it, records[0]), it.findCopy(records))
	}
	return it.findCopy(records)
}

// claimedName returns the text of the id under which the message is claimed. An alias stores this text, so
// that the purge can find the alias's message.
func (it *Item) claimedName() string {
	if it.Text.Valid {
		return it.Text.String
	}
	return it.ID.String()
}

// previewAliases is the part of [Runner.preview] for the message's other ids. It keeps user code from
// calling a provider for a message that may be a copy.
func (r *Runner) previewAliases(ctx context.Context, it *Item) result.Result {
	if res := r.checkPosition(ctx, r.cfg.Pool, it); res.Stops() {
		return res
	}
	records := it.aliasRecords()
	if len(records) == 0 {
		return result.Result{}
	}
	b := &pgx.Batch{}
	for _, a := range records {
		r.claims.QueueSeen(b, r.consumer, a.id, &a.seen)
	}
	durable.Queue(b, &it.server)
	if err := r.send(ctx, r.cfg.Pool, b); err != nil {
		return engineFailed(ctx, "read the record of the message's alias", err)
	}
	return either(r.findCalls(ctx, r.cfg.Pool, it, records[0]), it.findCopy(records))
}

// either returns the first result, or the second if the first is zero.
func either(first, second result.Result) result.Result {
	if first.Stops() {
		return first
	}
	return second
}

// findCalls rejects a message if the ledger has a call under its second id, but no message is on record
// under that id. The handler would send that call again, with a new idempotency key.
//
// Callers pass the first of the message's records. If that is a replay's or a former id, the message has no
// second id, and there is nothing to check. Shadow mode (IgnoresLinks) skips the check too.
func (r *Runner) findCalls(ctx context.Context, db stored.DB, it *Item, a *aliasRecord) result.Result {
	if a.replay || a.former || a.hasOwnRecord() || it.IgnoresLinks {
		return result.Result{}
	}
	called, err := r.hasCalls(ctx, db, a.id)
	if err != nil || !called {
		return engineFailed(ctx, "read the calls of the message's alias", err) // zero if err is nil
	}
	return result.Result{Kind: result.Rejected, Err: fmt.Errorf("%w: a header links message %q to %q, which has a call on record but no outcome: "+
		"check that call first, because a replay calls again with a new key", result.ErrAmbiguousID, it.Message.ID, a.name)}
}

// hasCalls reports whether the ledger has a call under id.
func (r *Runner) hasCalls(ctx context.Context, db stored.DB, id dedup.ID) (bool, error) {
	return r.findCall(ctx, db, r.sql("alias_called"), id)
}

// findCall runs a query about the calls under id. A role that cannot read the ledger makes no calls.
func (r *Runner) findCall(ctx context.Context, db stored.DB, query string, id dedup.ID) (called bool, err error) {
	timed, cancel := r.timed(ctx)
	defer cancel()
	var readable bool
	err = db.QueryRow(timed, `SELECT has_table_privilege($1::text, 'SELECT')`, pgx.Identifier{r.cfg.Schema, "calls"}.Sanitize()).Scan(&readable)
	if err == nil && readable {
		err = db.QueryRow(timed, query, r.consumer, id).Scan(&called)
	}
	return called, err
}

// findCopy stops the attempt for a message that may have been handled under one of its aliases.
func (it *Item) findCopy(records []*aliasRecord) result.Result {
	for _, a := range records {
		if a.former {
			if a.hasOwnRecord() { // the record of its dead letter counts as if the claim had met it
				return result.Result{Kind: result.Recorded, Outcome: a.seen.Outcome}
			}
			continue
		}
		// Two kinds of record are no sign of a copy: an alias that this transaction has just written, and a
		// mere alias under the id of a mismatch's replay.
		notReplayed := a.replay && a.seen.AliasOf != ""
		if err := it.mayCopy(a.name, a.seen); err != nil && !a.claimed && !notReplayed {
			return result.Result{Kind: result.Rejected, Err: err}
		}
	}
	return result.Result{}
}

// displaces reports whether seen is an alias that the message's own claim must replace. A replayed
// mismatch is the exception: an alias under its id proves that its content was handled.
func (it *Item) displaces(seen dedup.Seen) bool {
	return seen.AliasOf != "" && (it.Replay == nil || it.Replay.Reason != dlq.Mismatch)
}

// mayCopy returns an error if the message may be a copy of the one with the id other, whose record is
// seen. Only two known, different fingerprints rule that out. The check is skipped if the message is
// already stored, is about to become a dead letter, or runs in shadow mode.
func (it *Item) mayCopy(other string, seen dedup.Seen) error {
	decided := it.Plan.Work == result.DeadLetter || it.Row != nil || it.IgnoresLinks
	if decided || !seen.Found || seen.Differs(it.Fingerprint) {
		return nil
	}
	relation := "has the content that is on record for"
	if !seen.Fingerprint.Valid || !it.Fingerprint.Valid {
		relation = "cannot be compared (a fingerprint is unknown) with the record of"
	}
	return fmt.Errorf("%w: message %q %s %q, and a header links the two ids: "+
		"replay it if it is a new message, discard it if it is a duplicate", result.ErrAmbiguousID, it.Message.ID, relation, other)
}
