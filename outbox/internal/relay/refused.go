package relay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

// The recorder marks many events in one statement, and a single row can fail it: another
// transaction has locked the row, or a user's constraint or trigger rejects the change. Such an
// error is a refusal. This file finds the refused rows, and marks all others.

// lockedError reports that results were not recorded because another
// transaction has locked their rows. It does not indicate a database outage.
type lockedError struct{ events int }

func (e *lockedError) Error() string {
	return fmt.Sprintf("an open transaction has locked %s: commit it or roll it back", display.Count(e.events, "event"))
}

// isRefusal reports whether the database rejected a particular row. Other
// results can still be recorded.
func isRefusal(err error) bool {
	isLocked := sqlstate.Is(err, sqlstate.LockTimeout) || errors.As(err, new(*lockedError))
	return isLocked || sqlstate.IsRefusedRow(err)
}

// markAfterRefusal takes the events of a refused statement. It marks those that the database accepts as
// published, and returns the reason why the database refuses the others. It sets wasRefused, so that
// the recorder retries these events separately from newer ones.
func (r *recorder) markAfterRefusal(ctx context.Context, events []*event) error {
	if len(events) == 0 {
		return nil
	}
	for _, e := range events {
		e.wasRefused = true
	}
	locked, err := r.findLocked(ctx, eventIDs(events))
	if err != nil {
		return fmt.Errorf("look for events that are not locked: %w", err)
	}
	free := slices.DeleteFunc(events, func(e *event) bool { return locked[e.id] })
	if err := r.markByHalves(ctx, free); err != nil {
		return err
	}
	if len(locked) > 0 {
		return &lockedError{events: len(locked)}
	}
	return nil
}

// markByHalves isolates the rows that a user's constraint or trigger refuses, and marks the others.
func (r *recorder) markByHalves(ctx context.Context, events []*event) error {
	left, err := r.markPublished(ctx, events)
	if len(left) < 2 || !sqlstate.IsRefusedRow(err) {
		return err
	}
	half := len(left) / 2
	firstErr := r.markByHalves(ctx, left[:half])
	if firstErr != nil && !isRefusal(firstErr) {
		return firstErr
	}
	return cmp.Or(r.markByHalves(ctx, left[half:]), firstErr)
}

// findLocked returns the unmarked rows that another transaction has locked. These are the unmarked rows
// that a query with SKIP LOCKED leaves out.
func (r *recorder) findLocked(ctx context.Context, ids []*pgtype.UUID) (map[pgtype.UUID]bool, error) {
	ctx, cancel := context.WithTimeout(ctx, r.cfg.StatementTimeout)
	defer cancel()
	b := &pgx.Batch{}
	b.Queue(r.sql("force_index"))
	var free, unrecorded []pgtype.UUID
	b.Queue(r.sql("unlocked"), ids).Query(collectIDs(&free))
	b.Queue(r.sql("unrecorded"), ids).Query(collectIDs(&unrecorded))
	if err := r.db.write(ctx, b); err != nil {
		return nil, err
	}
	locked := make(map[pgtype.UUID]bool)
	for _, id := range unrecorded {
		locked[id] = true
	}
	for _, id := range free {
		delete(locked, id)
	}
	return locked, nil
}

func collectIDs(ids *[]pgtype.UUID) func(pgx.Rows) error {
	return func(rows pgx.Rows) (err error) {
		*ids, err = pgx.CollectRows(rows, pgx.RowTo[pgtype.UUID])
		return err
	}
}
