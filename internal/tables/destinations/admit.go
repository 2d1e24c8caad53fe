package destinations

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/schema"
)

// Check returns a refusal if a relay to own must not start. It writes nothing.
func (s Store) Check(ctx context.Context, pool *pgxpool.Pool, own relayhint.Identity) error {
	_, err := s.check(ctx, pool, own)
	return err
}

// Admit is like [Store.Check], but also records own if it is the outbox's first destination.
func (s Store) Admit(ctx context.Context, pool *pgxpool.Pool, own relayhint.Identity) error {
	isFirst, err := s.check(ctx, pool, own)
	if err != nil || !isFirst {
		return err
	}
	err = pgx.BeginTxFunc(ctx, pool, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, func(tx pgx.Tx) error {
		// A relay starts while a standby is unavailable. If a failover loses the row, the next start writes it again.
		if _, err := tx.Exec(ctx, `SET LOCAL synchronous_commit = local`); err != nil {
			return fmt.Errorf("record the destination of the outbox: %w", err)
		}
		row, err := s.Lock(ctx, tx)
		if err != nil {
			return err
		}
		row.Current = cmp.Or(row.Current, own) // another relay may have started at the same time
		if !row.allows(own) {
			return s.refusal(row.Current, own)
		}
		return s.Write(ctx, tx, row)
	})
	if sqlstate.Is(err, sqlstate.ReadOnly) { // the relay waits for a primary, and a later start records the destination
		return nil
	}
	return err
}

// check reports whether a relay to own should record its destination.
func (s Store) check(ctx context.Context, pool *pgxpool.Pool, own relayhint.Identity) (isFirst bool, _ error) {
	if own == "" {
		return false, nil
	}
	row, err := s.Read(ctx, pool)
	switch {
	case err != nil || row.allows(own):
		return false, err
	case row.Current != "":
		return false, s.refusal(row.Current, own)
	}
	return true, nil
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
