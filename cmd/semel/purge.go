package main

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/semel-go/semel/cmd/semel/internal/output"
)

// purge holds the flags that all purge commands share.
type purge struct {
	older time.Duration

	// redactAfter is zero except in semel dlq purge, which has a flag for it.
	redactAfter time.Duration

	// count returns the numbers for a dry run. Only semel dlq purge has it.
	count func() ([]tally, error)

	batch  int
	yes    bool
	asJSON bool
}

// tally is the number of rows that one action changed, or would change.
type tally struct {
	// done names the action, such as "deleted".
	done string

	n int64
}

func declarePurge(c *invocation) *purge {
	p := &purge{}
	c.needsDatabase()
	c.flags.Var((*age)(&p.older), "older", "delete rows older than this `age`, such as 36h or 14d")
	c.flags.IntVar(&p.batch, "batch", 10_000, "maximum number of rows per transaction")
	c.flags.BoolVar(&p.yes, "yes", false, "apply the change; without -yes, the command only describes it")
	c.flags.BoolVar(&p.asJSON, "json", false, "print JSON")
	return p
}

func (p *purge) check(c *invocation) error {
	if p.older == 0 && p.redactAfter == 0 {
		return c.usage("give the minimum age with -older: 36h, 14d")
	}
	return p.checkBatch(c)
}

func (p *purge) checkBatch(c *invocation) error {
	if p.batch < 1 {
		return c.usage("-batch must be at least 1")
	}
	return nil
}

// run prints the plan. With -yes it then calls do, which purges, and prints the returned counts. Each line of
// the parameter will is one step of the plan, such as "delete events".
func (p *purge) run(c *invocation, will string, do func(line *output.Progress) ([]tally, error)) error {
	if !p.asJSON {
		for line := range strings.Lines(will) {
			fmt.Fprint(c.stdout, willOrWould(p.yes)+" "+line)
		}
	}
	if !p.yes {
		return cmp.Or(p.printCount(c.stdout), errNotConfirmed)
	}
	line := c.progressBar(p.asJSON)
	tallies, err := do(line)
	line.Clear()
	if err != nil {
		return err
	}
	return p.print(c.stdout, tallies)
}

func (p *purge) printCount(w io.Writer) error {
	if p.count == nil {
		return nil
	}
	tallies, err := p.count()
	if err != nil {
		return err
	}
	return p.print(w, tallies)
}

func (p *purge) print(w io.Writer, tallies []tally) error {
	out := output.Object{}
	for _, t := range tallies {
		out[strings.ReplaceAll(t.done, " ", "_")] = t.n
		if !p.asJSON {
			fmt.Fprintf(w, "%d %s\n", t.n, t.done)
		}
	}
	if p.asJSON {
		return output.JSON(w, out)
	}
	return nil
}

// scanProgress shows that the scan of a table begins, and returns the callback that shows its progress.
// The label, such as "events deleted", is printed after the number of changed rows.
func scanProgress(line *output.Progress, label string) func(changed int64, part float64) {
	line.Begin("0 " + label)
	return func(changed int64, part float64) {
		line.Advance(part, fmt.Sprintf("%d %s", changed, label))
		line.Log(fmt.Sprintf("%d rows changed, %.0f %% of the table done", changed, 100*part))
	}
}
