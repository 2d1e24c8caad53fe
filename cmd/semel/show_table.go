package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/history"
)

// maxDetailed is the number of messages whose steps fit on a screen.
const maxDetailed = 5

// printHistoryTable is the short form of semel show, with one row for each message. A terminal gets it for more
// than maxDetailed messages, as when the operator searches for a customer's key. It shows only the events
// that have failed or were discarded.
func printHistoryTable(w io.Writer, s *history.History) error {
	t := output.NewTable(w, "FIRST SEEN", "CONSUMER", "MESSAGE", "OUTCOME", "CALLS")
	for _, m := range s.Messages {
		var first string
		var made []string
		if len(m.Steps) > 0 {
			first = stepTime(m.Steps[0])
		}
		for _, c := range m.Calls {
			made = append(made, c.Step+" is "+c.State)
		}
		t.Row(first, m.Consumer, messageName(&m), messageOutcome(&m), strings.Join(made, ", "))
	}
	err := t.Flush()
	fmt.Fprintf(w, "\n-details adds the steps of each, %s and %s\n", display.Count(len(s.Events), "event"), display.Count(len(s.Requests), "request"))
	troubled := slices.DeleteFunc(slices.Clone(s.Events), func(e history.Event) bool { return !e.IsTroubled() })
	printHistory(w, &history.History{Events: troubled, AggregateTypes: s.AggregateTypes, Limits: s.Limits})
	return err
}
