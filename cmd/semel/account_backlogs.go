package main

import (
	"fmt"
	"io"
	"time"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

// This file shows the backlogs of accounts.

// printWaitsForBreakers prints a table for each consumer that has backlogs.
func printWaitsForBreakers(w io.Writer, o *health.Overview) error {
	for _, c := range o.Consumers {
		shown := c.AccountBacklogs.Oldest()
		if len(shown) == 0 {
			continue
		}
		fmt.Fprintln(w)
		t := output.NewTable(w, "CONSUMER", "WAITING FOR", "MESSAGES", "LONGEST WAIT SINCE")
		t.Fit(output.Shares{"CONSUMER": 1, "WAITING FOR": 2})
		for _, b := range shown {
			t.Row(c.Name, b.Breaker, b.Messages, output.Time(b.Since))
		}
		if err := t.Flush(); err != nil {
			return err
		}
		if len(shown) < len(c.AccountBacklogs.List) {
			fmt.Fprintf(w, "longest waits among %s breakers: semel inbox accounts lists the others\n", c.AccountBacklogs.Count())
		}
	}
	return nil
}

// putAccountBacklogs adds a consumer's backlogs to its JSON form. They are null if the stored messages could
// not be read.
func putAccountBacklogs(out output.Object, o *health.Overview, backlogs *health.AccountBacklogs) {
	out["lines"] = nil
	if o.Knows(health.PartMessages) {
		out["lines"] = output.Objects(backlogs.List, backlogObject)
	}
	if backlogs.HasMore {
		out["lines_at_least"] = true
	}
}

func backlogObject(b health.AccountBacklog) output.Object {
	out := output.Object{}
	putWait(out, b.Breaker, b.Since)
	putCount(out, "messages", b.Messages)
	return out
}

// putWait adds the breaker that a message or a backlog waits for, and the start of that wait. A zero time means
// that there is no wait. An empty name does not mean that, because a breaker's name may be empty.
func putWait(out output.Object, breaker string, since time.Time) {
	if !since.IsZero() {
		out["waits_for"] = breaker
		out.PutTime("waits_since", since)
	}
}

func waitText(breaker string, since time.Time) string {
	return fmt.Sprintf("waiting for %q since %s", breaker, output.Time(since))
}

// waitsInBacklog reports whether a message is delayed in a backlog. It runs when a process fetches it, so its
// ReadyAt is only an upper bound.
func waitsInBacklog(r *inboxstore.Record) bool {
	return r.State == inboxstore.StateDelayed && !r.WaitsSince.IsZero()
}
