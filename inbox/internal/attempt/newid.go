package attempt

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/tables/deadletters"
)

// NewID is the id that a dead letter's message would get today, if that is not the letter's id.
// For example, a team sets Config.ID after a letter with reason bad_id.
//
// The replay still runs under the letter's id, because the replay's row in the inbox and the message's calls
// in the ledger have that id. A resent copy arrives under the new id, so the replay must own both ids.
type NewID struct {
	ID          dedup.ID
	Fingerprint pgtype.Int8

	// Shadow is inbox.Config.Shadow, which turns deduplication off. The replay then runs even if another
	// message has the id.
	Shadow bool
}

// claimNewID records the new id of a replay. It stops the attempt if the replay must not run because
// another message has that id.
//
// The records commit before Prepare runs. Otherwise a copy could repeat the calls of a failed replay.
func (r *Runner) claimNewID(ctx context.Context, it *Item) result.Result {
	if it.NewID == nil {
		return result.Result{}
	}
	other, res := r.recordNewID(ctx, it, it.NewID.ID, it.NewID.Fingerprint)
	if other.Found && !it.NewID.Shadow {
		res = r.shareNewID(ctx, it, other)
	}
	if !res.Stops() && it.Fingerprint.Valid && it.Fingerprint != it.NewID.Fingerprint {
		// The letter's fingerprint differs from today's. Either an operator has edited the payload, or the
		// fingerprint was made from Message.Stable, which a letter does not store. A resent copy may still
		// have the letter's fingerprint, so that fingerprint needs a record too.
		_, res = r.recordAsMismatch(ctx, it, it.Fingerprint)
	}
	return res
}

// shareNewID decides about a replay whose new id already has the record other. With the same content,
// the replay is a duplicate. There is a conflict if the record has other content, or if it is an alias,
// which only stands for the second id of another message. The replay then runs only if the operator knew
// of the conflict: the letter's reason must be ambiguous_id or mismatch.
func (r *Runner) shareNewID(ctx context.Context, it *Item, other dedup.Seen) result.Result {
	// This result says Processed, whatever the outcome in the record is. The policy then removes the replay's
	// row and resolves its letter, although the handler has not run.
	duplicate := result.Result{Kind: result.Recorded, Outcome: handler.Processed}
	// The record may have today's fingerprint or the letter's. An edit of the letter changes only today's.
	differs := other.Differs(it.NewID.Fingerprint) && other.Differs(it.Fingerprint)
	if !differs && other.AliasOf == "" {
		return duplicate
	}
	if decided := it.Replay.Reason == dlq.AmbiguousID || it.Replay.Reason == dlq.Mismatch; !decided {
		return result.Result{Kind: result.Rejected, Err: fmt.Errorf("%w: the message now has the id %s, which is on record with other content or as an alias: "+
			"replay it again if it is a new message, discard it if it is a duplicate", result.ErrAmbiguousID, it.NewID.ID)}
	}
	other, res := r.recordAsMismatch(ctx, it, it.NewID.Fingerprint)
	if other.Found {
		return duplicate
	}
	return res
}

// recordAsMismatch records the replay under the [deadletters.MismatchID] of the new id and fingerprint. A copy that
// later arrives with this fingerprint then counts as a duplicate, and not as a new mismatch.
func (r *Runner) recordAsMismatch(ctx context.Context, it *Item, fingerprint pgtype.Int8) (other dedup.Seen, res result.Result) {
	return r.recordNewID(ctx, it, deadletters.MismatchID(it.NewID.ID, fingerprint.Int64), fingerprint)
}

// recordNewID commits a record of the replay under id. If another message has that id, recordNewID returns
// that message's record as other.
func (r *Runner) recordNewID(ctx context.Context, it *Item, id dedup.ID, fingerprint pgtype.Int8) (other dedup.Seen, res result.Result) {
	timed, cancel := context.WithTimeout(ctx, r.cfg.LockTimeout+r.cfg.StatementTimeout)
	defer cancel()
	var claimed bool
	b := &pgx.Batch{}
	b.Queue(r.sql("new_id_claim"), r.consumer, id, fingerprint, it.ID, r.limits.Lock()).Exec(func(tag pgconn.CommandTag) error {
		claimed = tag.RowsAffected() > 0
		return nil
	})
	if isMismatch := id != it.NewID.ID; isMismatch {
		// A copy of the mismatch arrives under the new id. If that id's record were purged first, the copy would
		// run as a new message. So the retention of that record starts again.
		r.rows.QueueKeepReused(b, it.NewID.ID, dedup.Entry{Fingerprint: fingerprint})
	}
	r.claims.QueueSeen(b, r.consumer, id, &other)
	err := r.transact(timed, &it.server, func(tx pgx.Tx) error { return tx.SendBatch(timed, b).Close() })
	switch {
	case err != nil:
		return dedup.Seen{}, result.Failure(ctx, result.ClaimFailed, fmt.Errorf("claim the message's new id: %w", err))
	case claimed:
		return dedup.Seen{}, result.Result{}
	}
	return other, result.Result{}
}
