package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/semel-go/semel/internal/operator/health"
)

const checkNote = "Without a limit, it judges all concerns, as the console and the alerts do: failing and stopped consumers, " +
	"dead letters, blocked keys, unpublished events and more. With limits, it compares only those."

// concernsTimeout bounds the read of the concerns, so that a locked table gives an answer too.
const concernsTimeout = time.Minute

// errUnjudged means that no concern needs a person, but some could not be read.
var errUnjudged = errors.New("not everything could be checked: see the concerns marked \"unknown\"")

// readConcerns uses a pool, because a part that times out loses its connection.
func (c *invocation) readConcerns(ctx context.Context) ([]health.Concern, error) {
	ctx, cancel := context.WithTimeout(ctx, concernsTimeout)
	defer cancel()
	pool, err := c.openPool(ctx)
	if err != nil {
		return nil, err
	}
	defer pool.Close()
	return health.Judge(health.NewStore(c.schema).Read(ctx, pool)), nil
}

// checkConcerns returns errProblem if a concern needs a person.
func (c *invocation) checkConcerns(ctx context.Context, asJSON bool) error {
	concerns, err := c.readConcerns(ctx)
	if err := cmp.Or(context.Cause(ctx), err); err != nil {
		return err
	}
	verdict := verdictOn(concerns)
	if asJSON {
		if err := writeJSON(c.stdout, object{"ok": verdict == nil, "concerns": objects(concerns, concernObject)}); err != nil {
			return err
		}
		return verdict
	}
	for i := range concerns {
		c.printConcern(&concerns[i])
	}
	if verdict == nil {
		fmt.Fprintln(c.stdout, "nothing needs a person")
	}
	return verdict
}

func verdictOn(concerns []health.Concern) error {
	has := func(s health.Severity) bool {
		return slices.ContainsFunc(concerns, func(c health.Concern) bool { return c.Severity == s })
	}
	switch {
	case has(health.NeedsPerson):
		return errProblem
	case has(health.Unknown):
		return errUnjudged
	}
	return nil
}

func (c *invocation) printConcern(found *health.Concern) {
	const indent = len("NEEDS A PERSON  ")
	label := map[health.Severity]string{health.NeedsPerson: "NEEDS A PERSON", health.Unknown: "unknown", health.Recovering: "can wait"}
	detail := func(name, text string) {
		fmt.Fprint(c.stdout, wrapped(fmt.Sprintf("%*s%-7s", indent, "", name+":"), text))
	}
	fmt.Fprint(c.stdout, wrapped(fmt.Sprintf("%-*s", indent, label[found.Severity]), found.Summary))
	if !found.Since.IsZero() {
		detail("since", formatTime(found.Since))
	}
	if !found.Count.Unknown {
		detail("size", found.Count.String()+" "+found.Unit)
	}
	if found.Error != "" {
		detail("error", found.Error)
	}
	detail("do", found.Action)
}

// concernObject has the count null if it is unknown.
func concernObject(c health.Concern) object {
	o := object{"kind": c.Kind, "severity": c.Severity, "count": nil}
	if !c.Count.Unknown {
		o["count"], o["at_least"] = c.Count.N, c.Count.AtLeast
	}
	o.putText("unit", c.Unit)
	o.putText("consumer", c.Consumer)
	o.putTime("since", c.Since)
	o.putText("summary", c.Summary)
	o.putText("error", c.Error)
	o.putText("do", c.Action)
	return o
}
