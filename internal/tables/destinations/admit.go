package destinations

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/schema"
)

// Check returns a refusal if the outbox has recorded a destination, and a relay to own must not publish.
// Otherwise it reports whether own is recorded. It writes nothing.
func (s Store) Check(ctx context.Context, q pgscan.Querier, own relayhint.Identity) (isRecorded bool, _ error) {
	if own == "" {
		return false, nil
	}
	row, err := s.Read(ctx, q)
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

// allows reports whether the row names a destination that may be own.
func (r Row) allows(own relayhint.Identity) bool {
	return r.Current != "" && !r.Current.Conflicts(own) || r.MovingTo != "" && !r.MovingTo.Conflicts(own)
}

func (s Store) refusal(remembered, own relayhint.Identity) error {
	return control.Refusal(fmt.Errorf("the outbox publishes to %q, but this relay to %q, so each would get only a part of the events: "+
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
