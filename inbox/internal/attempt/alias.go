package attempt

import (
	"context"
	"encoding/binary"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/inbox/internal/stored"
	"github.com/semel-go/semel/internal/postgres/durable"
)

// The previous release claims a message with two ids under its AliasID. So the
// engine checks that id for a record, and writes a record for it with the claim:
// an alias. The previous release takes an alias for a duplicate. This release
// replaces an alias when the message that owns the id arrives.

// aliasRecord is one id under which the previous release may handle a message.
type aliasRecord struct {
	id dedup.ID

	// name is the id as text, for the error in a dead letter.
	name string

	// replay marks the id under which a mismatch is replayed, and former marks [Identity.FormerID].
	replay, former bool

	// claimed reports that this transaction wrote the alias. seen is the record under id.
	claimed bool
	seen    dedup.Seen
}

// hasOwnRecord reports whether a message is on record under the id, and not only an alias.
func (a *aliasRecord) hasOwnRecord() bool { return a.seen.Found && a.seen.AliasOf == "" }

// MismatchID is the id under which a second payload of a message is replayed.
func MismatchID(id dedup.ID, fingerprint int64) dedup.ID {
	return dedup.HashID(id[:], binary.BigEndian.AppendUint64(nil, uint64(fingerprint)))
}

// FindReusedID returns the stored form of name if claimed is its [MismatchID], and otherwise nil.
// Shadow mode stores and dead-letters a mismatch under that id, and those rows do not name the reused one.
func FindReusedID(name string, claimed dedup.ID, fingerprint pgtype.Int8) *dedup.ID {
	arrived := dedup.MessageID(name)
	if arrived == claimed || MismatchID(arrived, fingerprint.Int64) != claimed {
		return nil
	}
	return new(arrived)
}

// HasAliases reports whether the claim needs more than one statement.
func (j *Job) HasAliases() bool {
	return j.Alias != "" || j.FormerID != dedup.ID{} || j.ByPosition != nil || j.Plan.ReplaceAlias || j.ReusedID != nil
}

func (j *Job) aliasRecords() (records []*aliasRecord) {
	addReplay := func(id dedup.ID, name string) {
		if j.Fingerprint.Valid {
			records = append(records, &aliasRecord{id: MismatchID(id, j.Fingerprint.Int64), name: name, replay: true})
		}
	}
	if j.Alias != "" {
		records = append(records, &aliasRecord{id: dedup.MessageID(j.Alias), name: j.Alias})
		addReplay(dedup.MessageID(j.Alias), j.Alias)
	}
	if j.Plan.ReplaceAlias { // the previous release saw a mismatch with the alias
		addReplay(j.ID, j.Message.ID)
	}
	if j.FormerID != (dedup.ID{}) {
		records = append(records, &aliasRecord{id: j.FormerID, former: true})
	}
	return records
}

func (tx *transaction) claimAliases(ctx context.Context, p *part) result.Result {
	if !p.HasAliases() {
		return result.Result{}
	}
	tx.unreserved = tx.unreserved || p.needsReservation()
	tx.limit(tx.runner.cfg.LockTimeout + tx.runner.cfg.StatementTimeout)
	if tx.isBatch() {
		return tx.runner.writeAliases(ctx, tx, p.Job, nil)
	}
	return tx.runner.writeAliases(ctx, tx, p.Job, tx.runner.limits.Lock())
}

// writeAliases records the other ids of a claimed message. After a result the caller
// must roll the claim back. A nil lockTimeout keeps the limit of tx.
func (r *Runner) writeAliases(ctx context.Context, tx pgx.Tx, j *Job, lockTimeout any) result.Result {
	if j.ByPosition != nil {
		if res := r.recordPosition(ctx, tx, j, positionClaimed, lockTimeout); res.Stops() {
			return res
		}
	}
	records := j.aliasRecords()
	b := &pgx.Batch{}
	if j.ReusedID != nil {
		r.rows.QueueKeepReused(b, *j.ReusedID, r.entry(j, handler.Superseded))
	}
	for _, a := range records {
		b.Queue(r.sql("alias_claim"), r.consumer, a.id, j.Fingerprint, j.claimedName(), lockTimeout).
			QueryRow(func(row pgx.Row) error { return row.Scan(&a.claimed, nil) })
		r.claims.QueueSeen(b, r.consumer, a.id, &a.seen)
	}
	if b.Len() == 0 {
		return result.Result{}
	}
	if err := tx.SendBatch(ctx, b).Close(); err != nil {
		return result.Failure(ctx, result.ClaimFailed, fmt.Errorf("claim the message's alias: %w", err))
	}
	if j.Plan.Work == result.Store && len(records) > 0 { // the inbox does not keep the second id for Prepare
		return either(r.findCalls(ctx, tx, j, records[0]), j.findCopy(records))
	}
	return j.findCopy(records)
}

// claimedName is the text of the id under which the message is claimed. The purge finds an alias's message by it.
func (j *Job) claimedName() string {
	if j.Text.Valid {
		return j.Text.String
	}
	return j.ID.String()
}

// previewAliases keeps Prepare from running for a message that may be a copy.
func (r *Runner) previewAliases(ctx context.Context, j *Job) result.Result {
	if j.ByPosition != nil {
		return r.reservePosition(ctx, j)
	}
	records := j.aliasRecords()
	if len(records) == 0 {
		return result.Result{}
	}
	b := &pgx.Batch{}
	for _, a := range records {
		r.claims.QueueSeen(b, r.consumer, a.id, &a.seen)
	}
	durable.Queue(b, &j.server)
	if err := r.send(ctx, r.cfg.Pool, b); err != nil {
		return engineFailed(ctx, "read the record of the message's alias", err)
	}
	return either(r.findCalls(ctx, r.cfg.Pool, j, records[0]), j.findCopy(records))
}

// either returns the first result, or the second if the first is zero.
func either(first, second result.Result) result.Result {
	if first.Stops() {
		return first
	}
	return second
}

// findCalls rejects a message whose alias has a call in the ledger and no outcome.
func (r *Runner) findCalls(ctx context.Context, db stored.DB, j *Job, a *aliasRecord) result.Result {
	if a.replay || a.former || a.hasOwnRecord() || j.IgnoresLinks {
		return result.Result{}
	}
	called, err := r.hasCalls(ctx, db, a.id)
	if err != nil || !called {
		return engineFailed(ctx, "read the calls of the message's alias", err)
	}
	return result.Result{Kind: result.Rejected, Err: fmt.Errorf("%w: a header links message %q to %q, which has a call on record but no outcome: "+
		"check that call first, because a replay calls again with a new key", result.ErrAmbiguousID, j.Message.ID, a.name)}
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
func (j *Job) findCopy(records []*aliasRecord) result.Result {
	for _, a := range records {
		if a.former {
			if a.hasOwnRecord() { // its dead letter decides
				return result.Result{Kind: result.Recorded, Outcome: a.seen.Outcome}
			}
			continue
		}
		notReplayed := a.replay && a.seen.AliasOf != ""
		if err := j.mayCopy(a.name, a.seen); err != nil && !a.claimed && !notReplayed {
			return result.Result{Kind: result.Rejected, Err: err}
		}
	}
	return result.Result{}
}

// displaces reports whether seen is an alias that must give way to the message.
// The alias that a replayed mismatch finds proves that its content was handled.
func (j *Job) displaces(seen dedup.Seen) bool {
	return seen.AliasOf != "" && (j.Replay == nil || j.Replay.Reason != dlq.Mismatch)
}

// mayCopy returns an error if an undecided message may have the content of the
// record of other. An unknown fingerprint cannot rule that out.
func (j *Job) mayCopy(other string, seen dedup.Seen) error {
	decided := j.Plan.Work == result.DeadLetter || j.Row != nil || j.IgnoresLinks
	if decided || !seen.Found || seen.Differs(j.Fingerprint) {
		return nil
	}
	relation := "has the content that is on record for"
	if !seen.Fingerprint.Valid || !j.Fingerprint.Valid {
		relation = "cannot be compared (a fingerprint is unknown) with the record of"
	}
	return fmt.Errorf("%w: message %q %s %q, and a header links the two ids: "+
		"replay it if it is a new message, discard it if it is a copy", result.ErrAmbiguousID, j.Message.ID, relation, other)
}
