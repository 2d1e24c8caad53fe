package main

import (
	"context"
	"fmt"
	"os"
	"os/user"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/audit"
	"github.com/semel-go/semel/dlq"
)

func (c *invocation) byFlag() *string {
	return c.flags.String("by", "", "operator `name` to record with the decision (default your login and this host)")
}

// operatorName validates -by and returns the name to record with a decision.
func (c *invocation) operatorName(by string) (string, error) {
	if by == "" {
		return systemLogin(), nil
	}
	if dlq.CheckOwner(by) != nil {
		return "", c.usage("-by %.80q: a name is text without control characters, of at most %d bytes", by, dlq.MaxOwnerBytes)
	}
	return by, nil
}

// systemLogin returns user@host, or "" if the user is unknown or the name is invalid.
func systemLogin() string {
	name := os.Getenv("USER")
	if u, err := user.Current(); err == nil {
		name = u.Username
	}
	host, err := os.Hostname()
	if err == nil && name != "" {
		name += "@" + host
	}
	if dlq.CheckOwner(name) != nil {
		return ""
	}
	return name
}

// recordEach applies a decision to one row at a time, in one transaction with its
// record. It returns the ids for which apply reported a change.
func recordEach[ID any](ctx context.Context, c *invocation, conn *pgx.Conn, ids []ID, apply func(pgx.Tx, ID) (audit.Decision, bool, error)) (changed []ID, err error) {
	store := audit.NewStore(c.schema)
	for _, id := range ids {
		var applied bool
		err := pgx.BeginTxFunc(ctx, conn, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, func(tx pgx.Tx) (err error) {
			var d audit.Decision
			d, applied, err = apply(tx, id)
			if err != nil || !applied {
				return err
			}
			return store.Record(ctx, tx, d)
		})
		if err != nil {
			return changed, err
		}
		if applied {
			changed = append(changed, id)
		}
	}
	return changed, nil
}

// recordLook records that the operator has seen a payload. If that fails, as on a
// standby server, it only warns: the role can read the payload with SQL too.
func (c *invocation) recordLook(ctx context.Context, conn *pgx.Conn, d audit.Decision) {
	d.Action, d.By = audit.Look, systemLogin()
	if err := audit.NewStore(c.schema).Record(ctx, conn, d); err != nil {
		fmt.Fprintf(c.stderr, "this look at a payload is not recorded: %s\n", printable(err.Error()))
	}
}
