package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/user"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/audit"
	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/display"
)

// Limits of the commands that change many rows.
const (
	// bulkPage is the number of rows read per query.
	bulkPage = 1000

	// bulkShown is the maximum number of rows in a preview or report.
	bulkShown = 20
)

// decision is a change to events, dead letters, messages or calls that an
// operator must confirm with -yes.
type decision[ID comparable] struct {
	// noun is the plural for the rows, such as "events".
	noun string

	// will is the heading of the preview, and did that of the report.
	will, did string

	// unchanged is the reason for an unchanged row that has no entry in why.
	unchanged string
	why       map[ID]string

	// chosen holds the selected rows.
	chosen []ID

	// skipped has one line for each chosen row that -yes would not change.
	skipped []string

	// objects is the preview as JSON, and print prints it as text.
	objects []output.Object
	print   func() error

	// do applies the change and returns the changed ids.
	do func(ids []ID) ([]ID, error)

	// state returns the current state of a row, or gone.
	state func(id ID) (state string, err error)
}

// confirmation holds the flags that all decisions share.
type confirmation struct{ yes, asJSON bool }

func (c *invocation) confirmFlags(noun string) *confirmation {
	f := &confirmation{}
	c.flags.BoolVar(&f.yes, "yes", false, "apply the change; without -yes, only show the "+noun)
	c.flags.BoolVar(&f.asJSON, "json", false, "print JSON")
	return f
}

// willOrWould starts a preview, so that a dry run does not read like a report.
func willOrWould(confirmed bool) string {
	if confirmed {
		return "will"
	}
	return "would"
}

// decide previews the decision and, with -yes, applies it.
func decide[ID comparable](c *invocation, f *confirmation, d decision[ID]) error {
	if len(d.chosen) == 0 && !f.asJSON {
		fmt.Fprintf(c.stdout, "no %s\n", d.noun)
		return nil
	}
	if err := preview(c, f, d); err != nil {
		return err
	}
	allSkipped := len(d.skipped) > 0 && len(d.skipped) == len(d.chosen)
	switch {
	case !f.yes && allSkipped:
		return errors.New("nothing was done, and -yes would change nothing")
	case !f.yes:
		return errNotConfirmed
	}
	changed, err := d.do(d.chosen)
	return errors.Join(err, report(c, f, d, changed))
}

// preview shows the rows that -yes changes and, in a dry run, the others.
func preview[ID comparable](c *invocation, f *confirmation, d decision[ID]) error {
	switch {
	case f.asJSON && f.yes:
		return nil
	case f.asJSON:
		return output.JSON(c.stdout, d.objects)
	case len(d.skipped) < len(d.chosen):
		fmt.Fprintf(c.stdout, "%s %s:\n", willOrWould(f.yes), d.will)
		if err := d.print(); err != nil {
			return err
		}
	}
	if len(d.skipped) > 0 && !f.yes {
		fmt.Fprintf(c.stdout, "would leave unchanged:\n%s\n", display.Escape(strings.Join(d.skipped, "\n")))
	}
	return nil
}

// report prints the number of changed rows and the reason for each unchanged
// row.
func report[ID comparable](c *invocation, f *confirmation, d decision[ID], changed []ID) error {
	objects := make([]output.Object, 0, len(d.chosen))
	if !f.asJSON {
		fmt.Fprintf(c.stdout, "\n%d of %d %s\n", len(changed), len(d.chosen), d.did)
	}
	for _, id := range d.chosen {
		state, err := d.state(id)
		if err != nil {
			return err
		}
		done := slices.Contains(changed, id)
		o := output.Object{"id": id, "changed": done, "state": state}
		if !done {
			o.PutText("why", d.why[id])
		}
		objects = append(objects, o)
		if !done && !f.asJSON {
			fmt.Fprintf(c.stdout, "%s is %s: %s\n", display.Escape(fmt.Sprint(id)), state, display.Escape(cmp.Or(d.why[id], d.unchanged)))
		}
	}
	if f.asJSON {
		if err := output.JSON(c.stdout, objects); err != nil {
			return err
		}
	}
	if left := len(d.chosen) - len(changed); left > 0 {
		return fmt.Errorf("%d of %d %s were not changed", left, len(d.chosen), d.noun)
	}
	return nil
}

// gone is the state of a deleted row.
const gone = "gone"

// errNotConfirmed ends a command that showed its preview and lacks -yes.
var errNotConfirmed = errors.New("nothing was done: add -yes to do it")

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
		fmt.Fprintf(c.stderr, "this look at a payload is not recorded: %s\n", display.Escape(err.Error()))
	}
}
