package destinations

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/tables/activity"
	"github.com/semel-go/semel/schema"
)

// Check returns a refusal if the outbox has recorded a destination, and a relay to own must not publish.
// Otherwise it reports whether own is recorded. It writes only to correct a record: see [Store.withRoute].
func (s Store) Check(ctx context.Context, q pgscan.Querier, own relayhint.Identity) (isRecorded bool, _ error) {
	if own == "" {
		return false, nil
	}
	row, err := s.Read(ctx, q)
	if err == nil && own == own.System()+" "+relayhint.ByAggregateType {
		row, err = s.withRoute(ctx, q, row, own)
	}
	switch {
	case err != nil:
		return false, err
	case row.Current != "" && !row.allows(own):
		return false, s.refusal(row.Current, own)
	}
	return row.allows(own), nil
}

// Admit is like [Store.Check], but also records own if it is the outbox's first destination. own must not be empty.
func (s Store) Admit(ctx context.Context, q pgscan.Querier, own relayhint.Identity) error {
	isRecorded, err := s.Check(ctx, q, own)
	if err != nil || isRecorded {
		return err
	}
	var row Row
	if err := pgscan.Into(ctx, q, []any{&row.Current, &row.MovingTo}, s.sql("record"), string(own)); err != nil {
		return fmt.Errorf("record the destination of the outbox: %w", err)
	}
	if !row.allows(own) { // another relay has recorded its destination since the check
		return s.refusal(row.Current, own)
	}
	return nil
}

// withRoute records own, which routes by aggregate type, if the outbox seems to have that route under another name.
// It returns the resulting row.
//
// A stored destination can stand for this route in two other forms. It may name only the system, which would
// admit any topic. Or it may name the fixed target that the service had before, while the latest relays have
// recorded an unknown target.
func (s Store) withRoute(ctx context.Context, q pgscan.Querier, row Row, own relayhint.Identity) (Row, error) {
	isOutdated := row.Current == own.System() && row.MovingTo != own
	if row.Current.System() == own.System() && !row.allows(own) {
		relays, err := s.relaysWithin(ctx, q, activity.DefaultRetention)
		if err != nil && !sqlstate.Is(err, sqlstate.Forbidden) { // a relay needs no access to the activity
			return Row{}, err
		}
		isOutdated = haveLeft(relays, row.Current)
	}
	if !isOutdated {
		return row, nil
	}
	if err := pgscan.Into(ctx, q, nil, s.sql("replace"), string(row.Current), string(own)); err != nil {
		return Row{}, fmt.Errorf("record the destination of the outbox: %w", err)
	}
	return s.Read(ctx, q)
}

// haveLeft reports whether a relay with an unknown target has outlasted all relays to a fixed one.
// The last seen relay comes first.
func haveLeft(relays []Relay, fixed relayhint.Identity) bool {
	last := slices.IndexFunc(relays, func(r Relay) bool { return r.To == fixed || r.To == fixed.System() })
	isInUse := slices.ContainsFunc(relays, func(r Relay) bool { return r.To == fixed && r.IsAlive })
	return last >= 0 && relays[last].To != fixed && !isInUse
}

// allows reports whether the row names a destination that may be own.
func (r Row) allows(own relayhint.Identity) bool {
	return r.Current != "" && !r.Current.Conflicts(own) || r.MovingTo != "" && !r.MovingTo.Conflicts(own)
}

func (s Store) refusal(remembered, own relayhint.Identity) error {
	return control.Refusal(fmt.Errorf("the outbox publishes to %q, but this relay to %q, so each would get only a part of the events: "+
		"if this database is a copy, as for staging, see docs/operating/failover.md#a-copy-for-staging; "+
		"for a second destination, use a second outbox in a schema of its own; to change the destination, first run: %s",
		remembered, own, s.MoveCommand(quoteForShell(string(own)))))
}

// MoveCommand returns the command line of "semel outbox move" with these arguments, for an operator to copy.
func (s Store) MoveCommand(arguments string) string {
	if name := cmp.Or(s.schema, schema.Default); name != schema.Default {
		arguments += " -schema " + quoteForShell(name)
	}
	return "semel outbox move " + arguments + " -yes"
}

func quoteForShell(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }
