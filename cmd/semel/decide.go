package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/user"
	"strings"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/tables/dlqstore"
)

// A decision is an operator's change to rows, such as a replay. This file has the steps that those commands
// share: a preview, the confirmation by -yes, the report, and the operator's name for the audit.

// Limits of the commands that change many rows.
const (
	// bulkPage is the number of rows read per query.
	bulkPage = 1000

	// bulkShown is the maximum number of rows in a preview or report.
	bulkShown = 20
)

// proposal is an action on events, dead letters, messages or calls. The command shows it as a
// preview, and applies it only with -yes.
type proposal[ID comparable] struct {
	// noun is the plural for the rows, such as "events".
	noun string

	// The field will names the action in the preview, such as "replay". The field did names it in the report,
	// such as "queued for replay".
	will, did string

	// why has the reason for each row that stayed unchanged. For a row without an entry, the reason is the
	// text in unchanged.
	unchanged string
	why       map[ID]string

	// chosen holds the ids of the selected rows.
	chosen []ID

	// skipped has one line for each chosen row that -yes would not change.
	skipped []string

	// caution is printed after the rows of the preview.
	caution actions.Caution

	// objects is the preview as JSON, and print prints it as text.
	objects []output.Object
	print   func() error

	// apply calls the action for one row. It returns [actions.ErrUnchanged] if the row stays as it is.
	apply func(id ID) error

	// state returns the current state of a row for the report, or the constant gone if the row is deleted.
	state func(id ID) (state string, err error)
}

// confirmation holds the flags that all decisions share.
type confirmation struct{ yes, asJSON bool }

func (c *invocation) confirmFlags(noun string) *confirmation {
	f := &confirmation{}
	c.flags.BoolVar(&f.yes, "yes", false, "apply the change; without -yes, the command only shows the "+noun)
	c.flags.BoolVar(&f.asJSON, "json", false, "print JSON")
	return f
}

// willOrWould returns the first word of a preview. Without -yes it is "would", so that a dry run does not
// read like a report.
func willOrWould(confirmed bool) string {
	if confirmed {
		return "will"
	}
	return "would"
}

// previewAndApply shows the proposal and, with -yes, applies it.
func previewAndApply[ID comparable](c *invocation, f *confirmation, p proposal[ID]) error {
	if len(p.chosen) == 0 && !f.asJSON {
		fmt.Fprintf(c.stdout, "no %s\n", p.noun)
		return nil
	}
	if err := preview(c, f, p); err != nil {
		return err
	}
	allSkipped := len(p.skipped) > 0 && len(p.skipped) == len(p.chosen)
	switch {
	case !f.yes && allSkipped:
		return errors.New("nothing was done, and -yes would change nothing")
	case !f.yes:
		return errNotConfirmed
	}
	changed, err := applyEach(p.chosen, p.apply)
	return errors.Join(err, report(c, f, p, changed))
}

// applyEach applies an action to one row at a time. It returns the changed rows, also with an error.
func applyEach[Row any](rows []Row, apply func(Row) error) (changed []Row, err error) {
	for _, row := range rows {
		err := apply(row)
		switch {
		case err == nil:
			changed = append(changed, row)
		case !errors.Is(err, actions.ErrUnchanged):
			return changed, err
		}
	}
	return changed, nil
}

// preview shows the rows that -yes changes and, in a dry run, the others.
func preview[ID comparable](c *invocation, f *confirmation, p proposal[ID]) error {
	if f.asJSON {
		printCaution(c, f, p.caution)
	}
	switch {
	case f.asJSON && f.yes: // the report will be the only JSON value in the output
		return nil
	case f.asJSON:
		return output.JSON(c.stdout, p.objects)
	case len(p.skipped) < len(p.chosen):
		fmt.Fprintf(c.stdout, "%s %s:\n", willOrWould(f.yes), p.will)
		if err := p.print(); err != nil {
			return err
		}
		printCaution(c, f, p.caution)
	}
	if len(p.skipped) > 0 && !f.yes {
		fmt.Fprintf(c.stdout, "would leave unchanged:\n%s\n", display.Escape(strings.Join(p.skipped, "\n")))
	}
	return nil
}

// printCaution ends a preview with the action's warnings. With -json it writes them to standard error,
// and with -yes as well only if they need a confirmation, so that a script's ordinary run stays silent.
func printCaution(c *invocation, f *confirmation, caution actions.Caution) {
	if f.asJSON && f.yes && !caution.Confirm {
		return
	}
	w := c.stdout
	if f.asJSON {
		w = c.stderr
	}
	for _, warning := range caution.Warnings {
		output.Wrap(w, "warning: ", warning)
	}
	if caution.Confirm && !f.yes && !f.asJSON {
		fmt.Fprintln(w, "check this preview carefully: -yes confirms it")
	}
}

// report prints the number of changed rows and the reason for each unchanged
// row. It returns an error if a chosen row is unchanged.
func report[ID comparable](c *invocation, f *confirmation, p proposal[ID], changed []ID) error {
	objects := make([]output.Object, 0, len(p.chosen))
	if !f.asJSON {
		fmt.Fprintf(c.stdout, "\n%d of %d %s\n", len(changed), len(p.chosen), p.did)
	}
	isChanged := make(map[ID]bool, len(changed))
	for _, id := range changed {
		isChanged[id] = true
	}
	for _, id := range p.chosen {
		state, err := p.state(id)
		if err != nil {
			return err
		}
		done := isChanged[id]
		o := output.Object{"id": id, "changed": done, "state": state}
		if !done {
			o.PutText("why", p.why[id])
		}
		objects = append(objects, o)
		if !done && !f.asJSON {
			fmt.Fprintf(c.stdout, "%s is %s: %s\n", display.Escape(fmt.Sprint(id)), state, display.Escape(cmp.Or(p.why[id], p.unchanged)))
		}
	}
	if f.asJSON {
		if err := output.JSON(c.stdout, objects); err != nil {
			return err
		}
	}
	if left := len(p.chosen) - len(changed); left > 0 {
		return fmt.Errorf("%d of %d %s were not changed", left, len(p.chosen), p.noun)
	}
	return nil
}

// gone is the state of a deleted row.
const gone = "gone"

// errNotConfirmed ends a command that showed its preview and lacks -yes.
var errNotConfirmed = errors.New("nothing was done: add -yes to do it")

func (c *invocation) byFlag() *string {
	return c.flags.String("by", "", "operator `name` to record in the audit log (default: your system login, as user@host)")
}

// operatorName validates -by and returns the name to record with a decision.
func (c *invocation) operatorName(by string) (string, error) {
	if by == "" {
		return systemLogin(), nil
	}
	if dlqstore.CheckOwner(by) != nil {
		return "", c.usage("-by %.80q: a name must be text without control characters, of at most %d bytes", by, dlqstore.MaxOwnerBytes)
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
	if dlqstore.CheckOwner(name) != nil {
		return ""
	}
	return name
}

// warnUnrecorded warns if the audit could not record that the operator has seen a payload, as on a read-only
// standby. The command still shows the payload, because the database role could read it with SQL too.
func warnUnrecorded(c *invocation, err error) {
	if err != nil {
		fmt.Fprintf(c.stderr, "this payload view was not recorded in the audit log: %s\n", display.Escape(err.Error()))
	}
}
