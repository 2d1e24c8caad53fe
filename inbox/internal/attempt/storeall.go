package attempt

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/tables/stored"
)

// StoreAll stores messages in one transaction. None of them may have an alias, which is a second id: see
// [handler.Message.AliasID]. If the result is Committed, outcomes[i] is Stored, Duplicate, or 0. The outcome 0
// stands for a mismatch, or for an ambiguous id, whose record may be another message's (see [checkRepeated]).
// It is the fast path of Inbox.StoreAll, and writes nothing for a message with the outcome 0.
func (r *Runner) StoreAll(ctx context.Context, items []*Item) (outcomes []handler.Outcome, res result.Result) {
	rows := make([]*stored.NewRow, len(items))
	for i, it := range items {
		rows[i], res = r.newRow(ctx, it)
		if res.Stops() {
			return nil, res
		}
	}
	var refused *stored.NewRow // the first row with which its key would exceed MaxStoredPerKey
	var server durable.Server
	err := r.transact(ctx, &server, func(tx pgx.Tx) (err error) {
		rows, outcomes, err = r.claimAll(ctx, tx, rows)
		if err != nil || len(rows) == 0 {
			return err
		}
		if res := r.checkAgeIn(ctx, tx, oldestStored(items, outcomes)); res.Stops() {
			return res.Err
		}
		refused, err = r.rows.PutAll(ctx, tx, rows)
		return err
	})
	if refused != nil {
		return nil, keyFull(refused)
	}

	// Without an error, Failure returns the zero result, and either then chooses its second argument.
	res = either(result.Failure(ctx, result.EngineFailed, err), storedAndReady())
	res.Server = server
	return outcomes, res
}

// oldestStored returns the earliest [Item.SentAt] of the stored messages, or zero if none has one.
func oldestStored(items []*Item, outcomes []handler.Outcome) (oldest time.Time) {
	for i, it := range items {
		if outcomes[i] == handler.Stored && !it.SentAt.IsZero() && (oldest.IsZero() || it.SentAt.Before(oldest)) {
			oldest = it.SentAt
		}
	}
	return oldest
}

// claimAll returns the rows that it has claimed, and an outcome for each of the given rows.
func (r *Runner) claimAll(ctx context.Context, tx pgx.Tx, rows []*stored.NewRow) (claimed []*stored.NewRow, outcomes []handler.Outcome, err error) {
	if _, err := tx.Exec(ctx, `SELECT set_config('lock_timeout', $1, true)`, r.limits.Lock()); err != nil {
		return nil, nil, err
	}
	entries := make([]dedup.Entry, len(rows))
	for i, row := range rows {
		entries[i] = row.Claim
	}
	won, seen, err := r.claimUnseen(ctx, tx, entries)
	if err != nil {
		return nil, nil, err
	}
	outcomes = make([]handler.Outcome, len(rows))
	for i, row := range rows {
		id := row.Claim.MessageID
		switch _, first := won[id]; {
		case seen[id].AliasOf != "":
			return nil, nil, errors.New("an id is on record as an alias")
		case first:
			delete(won, id) // a later copy in the list is a duplicate
			claimed, outcomes[i] = append(claimed, row), handler.Stored
		case !seen[id].Found: // after this error the caller stores all messages one by one, in their order
			return nil, nil, errors.New("a record was purged between two reads")
		case !seen[id].Differs(row.Claim.Fingerprint) && checkRepeated(row.Claim.Variant, seen[id]) == nil:
			outcomes[i] = handler.Duplicate
		}
	}
	return claimed, outcomes, nil
}

// claimUnseen claims the entries that have no record yet, and returns the records of the others. It
// reads first, because a claim would wait for a worker that handles the message. It overwrites entries.
func (r *Runner) claimUnseen(ctx context.Context, tx pgx.Tx, entries []dedup.Entry) (won map[dedup.ID]struct{}, seen map[dedup.ID]dedup.Seen, err error) {
	ids := make([]dedup.ID, len(entries))
	for i, e := range entries {
		ids[i] = e.MessageID
	}
	seen, err = r.claims.SeenMany(ctx, tx, r.consumer, ids)
	entries = slices.DeleteFunc(entries, func(e dedup.Entry) bool { return seen[e.MessageID].Found })
	if err != nil || len(entries) == 0 {
		return nil, seen, err
	}
	won, err = r.claims.ClaimMany(ctx, tx, r.consumer, entries, handler.Stored)
	if err == nil && len(won) < len(entries) { // another transaction came first, or the list repeats an id
		seen, err = r.claims.SeenMany(ctx, tx, r.consumer, ids)
	}
	return won, seen, err
}
