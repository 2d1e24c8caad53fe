package attempt

import (
	"context"
	"errors"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/inbox/internal/stored"
)

var errAlias = errors.New("an id is on record as an alias")

// StoreAll stores messages without aliases in one transaction. If the result is
// Committed, outcomes[i] is Stored, Duplicate, or 0 for a mismatch.
func (r *Runner) StoreAll(ctx context.Context, jobs []*Job) (outcomes []handler.Outcome, res result.Result) {
	rows := make([]*stored.NewRow, len(jobs))
	for i, j := range jobs {
		if rows[i], res = r.newRow(ctx, j); res.Kind != 0 {
			return nil, res
		}
	}
	var refused *stored.NewRow
	err := pgx.BeginTxFunc(ctx, r.cfg.Pool, readCommitted, func(tx pgx.Tx) (err error) {
		if rows, outcomes, err = r.claimAll(ctx, tx, rows); err == nil && len(rows) > 0 {
			refused, err = r.rows.PutAll(ctx, tx, rows)
		}
		return err
	})
	switch {
	case refused != nil:
		return nil, keyFull(refused)
	case errors.Is(err, errAlias):
		return nil, result.Result{Kind: result.Alias}
	case err != nil:
		return nil, result.Failure(ctx, result.EngineFailed, err)
	}
	return outcomes, storedAndReady()
}

func (r *Runner) claimAll(ctx context.Context, tx pgx.Tx, rows []*stored.NewRow) (claimed []*stored.NewRow, outcomes []handler.Outcome, err error) {
	if _, err := tx.Exec(ctx, `SELECT set_config('lock_timeout', $1, true)`, r.limits.Lock()); err != nil {
		return nil, nil, err
	}
	entries, ids := make([]dedup.Entry, len(rows)), make([]dedup.ID, len(rows))
	for i, row := range rows {
		entries[i], ids[i] = row.Claim, row.Claim.MessageID
	}
	// A claim would wait for a worker that handles the message.
	seen, err := r.claims.SeenMany(ctx, tx, r.consumer, ids)
	if err != nil {
		return nil, nil, err
	}
	entries = slices.DeleteFunc(entries, func(e dedup.Entry) bool { return seen[e.MessageID].Found })
	won, err := r.claims.ClaimMany(ctx, tx, r.consumer, entries, handler.Stored)
	if err == nil && len(won) < len(entries) {
		seen, err = r.claims.SeenMany(ctx, tx, r.consumer, ids)
	}
	if err != nil {
		return nil, nil, err
	}
	outcomes = make([]handler.Outcome, len(rows))
	for i, id := range ids {
		switch _, first := won[id]; {
		case seen[id].AliasOf != "":
			return nil, nil, errAlias
		case first:
			delete(won, id) // a later copy in the list is a duplicate
			claimed, outcomes[i] = append(claimed, rows[i]), handler.Stored
		case !seen[id].Differs(rows[i].Claim.Fingerprint):
			outcomes[i] = handler.Duplicate
		}
	}
	return claimed, outcomes, nil
}
