package actions

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/tables/audit"
	"github.com/semel-go/semel/internal/tables/destinations"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

// OutboxMove is the action that the audit records for [Store.MoveOutbox].
const OutboxMove audit.Action = "move_outbox"

// MoveRequest begins, cancels or finishes the move of an outbox to another destination.
type MoveRequest struct {
	// To is the new destination. It replaces that of an unfinished move, so the outbox's current destination
	// cancels the move. If it is empty, the destination of the unfinished move applies.
	To relayhint.Identity

	// Finish makes To the only destination with which a relay may start.
	Finish bool
}

// Move is the effect of a [MoveRequest]. If the outbox is already as requested, its fields are equal.
type Move struct{ Before, After destinations.Row }

// String describes the move for the audit.
func (m Move) String() string {
	from := cmp.Or(m.Before.Current, "an unrecorded destination")
	switch {
	case m.After.MovingTo != "":
		return fmt.Sprintf("begin the move from %s to %s", from, m.After.MovingTo)
	case m.After.Current != m.Before.Current:
		return fmt.Sprintf("finish the move from %s to %s", from, m.After.Current)
	}
	return fmt.Sprintf("cancel the move from %s to %s", from, m.Before.MovingTo)
}

// PreviewMove returns what [Store.MoveOutbox] would do, and changes nothing.
func (s Store) PreviewMove(ctx context.Context, q pgscan.Querier, req MoveRequest) (Move, error) {
	before, err := s.destinations.Read(ctx, q)
	if err != nil {
		return Move{}, err
	}
	return s.planMove(ctx, q, before, req)
}

// MoveOutbox changes the destinations with which a relay may start. It stops no relay that has published.
// It refuses to leave only one destination while a relay to another is running, because that relay could
// not restart.
//
// A request that changes nothing succeeds and is not recorded, so that a script may repeat it.
func (s Store) MoveOutbox(ctx context.Context, db inboxstore.DB, req MoveRequest, by string) (move Move, _ error) {
	d := audit.Decision{Action: OutboxMove, By: by}
	err := s.decide(ctx, db, &d, func(tx pgx.Tx) (bool, error) {
		before, err := s.destinations.Lock(ctx, tx)
		if err != nil {
			return false, err
		}
		move, err = s.planMove(ctx, tx, before, req)
		if err != nil || move.After == before {
			return false, err
		}
		d.Detail = move.String()
		return true, s.destinations.Write(ctx, tx, move.After)
	})
	if err != nil && !errors.Is(err, ErrUnchanged) {
		return Move{}, err
	}
	return move, nil
}

func (s Store) planMove(ctx context.Context, q pgscan.Querier, before destinations.Row, req MoveRequest) (Move, error) {
	to := cmp.Or(req.To, before.MovingTo, before.Current)
	if !req.Finish && to != before.Current {
		return Move{Before: before, After: destinations.Row{Current: before.Current, MovingTo: to}}, nil
	}
	move := Move{Before: before, After: destinations.Row{Current: to}}
	if move.After == before {
		return move, nil
	}
	relays, err := s.destinations.Relays(ctx, q)
	if err != nil {
		return Move{}, err
	}
	for _, r := range relays {
		if r.IsAlive && r.To.Conflicts(to) {
			return Move{}, fmt.Errorf("%s: relay %q is still publishing to %q: replace it first, or wait for the end of its lease if it was killed", move, r.Name, r.To)
		}
	}
	return move, nil
}
