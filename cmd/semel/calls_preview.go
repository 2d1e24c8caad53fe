package main

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/tables/callstore"
)

// This file has the preview of semel calls resolve. It asks the same rules as the action: see [callstore.Judge].

// proposeResolution returns the preview of a resolution.
func proposeResolution(ctx context.Context, c *invocation, conn *pgx.Conn, store callstore.Store, r callstore.Resolution, records []callstore.Record) (proposal[chosenCall], error) {
	p := proposal[chosenCall]{noun: "calls", objects: callObjects(records), why: map[chosenCall]string{}}
	p.will, p.did = wordsFor(r, records)
	var changing []*callstore.Record
	for i := range records {
		call := &records[i]
		p.chosen = append(p.chosen, chosenCall{call})
		isAllowed := callstore.Judge(call.Facts, r.Action()).Refusal == ""
		p.objects[i]["would_change"] = isAllowed
		if !isAllowed {
			why := whyNotResolved(call, r.Action())
			p.objects[i].PutText("why", why)
			p.skipped = append(p.skipped, fmt.Sprintf("%s is %s: %s", chosenCall{call}, callState(call), why))
			continue
		}
		if r.Decision == callstore.NotFromProvider { // the operator must see the result that is rejected
			loaded, err := store.Load(ctx, conn, call.Ref)
			if err != nil {
				return p, err
			}
			warnUnrecorded(c, actions.NewStore(c.schema).LookAtResult(ctx, conn, call.Ref, r.By))
			call.Result = loaded.Result
			maps.Copy(p.objects[i], wholeCall(call))
		}
		changing = append(changing, call)
	}
	p.caution = actions.BeforeResolve(r.Action(), changing...)
	p.caution.Warnings = append(p.caution.Warnings, resolutionNotes(r, changing)...)
	p.print = func() error { return printChanging(c.stdout, changing) }
	return p, nil
}

// wordsFor names a resolution for the preview and for the report.
func wordsFor(r callstore.Resolution, records []callstore.Record) (will, did string) {
	switch {
	case r.Decision == callstore.NotDone:
		return "mark as not done, to be repeated under a new key", "marked as not done"
	case r.Decision == callstore.Retry:
		return "allow a retry under the same key", "marked for retry"
	case r.Decision == callstore.NotFromProvider:
		return "reject the result, and make the outcome unknown", "marked as unknown"
	case r.Result != nil:
		return fmt.Sprintf("mark as done, with the result %s of %s", quotedResult(r.Result), display.Count(len(r.Result), "byte")), "marked as done"
	case slices.ContainsFunc(records, func(call callstore.Record) bool { return call.Facts.HasResult }):
		return "mark as done, and keep any stored result", "marked as done"
	}
	return "mark as done, without a result", "marked as done"
}

// resolutionNotes returns the warnings that only the command needs, because a page of the console shows the
// earlier decision, and trims a pasted response.
func resolutionNotes(r callstore.Resolution, changing []*callstore.Record) (notes []string) {
	for _, call := range changing {
		if isKnown(call) && call.Facts.Resolved && r.Decision != callstore.NotFromProvider {
			notes = append(notes, fmt.Sprintf("This replaces the decision of %s on %s.", cmp.Or(call.ResolvedBy, "an operator"), chosenCall{call}))
		}
		if call.Facts.HasRejectedResult() && r.Action() == (callstore.Action{Decision: callstore.WasDone}) {
			notes = append(notes, fmt.Sprintf("An operator has rejected the stored result of %s. Without -result, the handler gets it again.", chosenCall{call}))
		}
	}
	if display.IsText(r.Result) && len(bytes.TrimSpace(r.Result)) < len(r.Result) {
		notes = append(notes, "The result begins or ends with white space, which the handler gets too.")
	}
	return notes
}

// printChanging prints the calls of a preview, and the results of those that have been loaded with one.
func printChanging(w io.Writer, changing []*callstore.Record) error {
	records := make([]callstore.Record, len(changing))
	for i, call := range changing {
		records[i] = *call
	}
	if err := printCalls(w, records); err != nil {
		return err
	}
	for i, call := range changing {
		if call.Result != nil {
			fmt.Fprintf(w, "\n%s:", display.Escape(chosenCall{call}.String()))
			printResult(w, call, fmt.Sprintf(".[%d].result", i))
		}
	}
	return nil
}

// whyNotResolved explains why a does not change a call, and names the flag that would.
func whyNotResolved(r *callstore.Record, a callstore.Action) string {
	allows := func(a callstore.Action) bool { return callstore.Judge(r.Facts, a).Refusal == "" }

	// If the rules allow a, the action has found the message locked by an attempt.
	refusal := cmp.Or(callstore.Judge(r.Facts, a).Refusal, callstore.RefusedRunning)
	why := string(refusal)
	switch {
	case refusal == callstore.RefusedInProgress:
		return "resolve it after " + output.Time(actions.UnderWayUntil(r))
	case refusal == callstore.RefusedRunning:
	case r.Unused && refusal == callstore.RefusedConfirmed:
		why += "; confirm that with -done alone"
	case !r.Facts.HasResult && !a.WithResult && r.State == callstore.Done && allows(callstore.Action{Decision: callstore.WasDone, WithResult: true}):
		why += "; it has no result, which -done with -result can add"
	case refusal == callstore.RefusedSame && r.Facts.Entered:
		why += "; -done with -result replaces its result"
	case allows(callstore.Action{Decision: callstore.NotFromProvider}):
		why += "; if its result did not come from the provider, use -not-from-provider"
	}
	return why + decidedBy(r)
}

func decidedBy(r *callstore.Record) string {
	if r.ResolvedBy == "" {
		return ""
	}
	return " (last decided by " + r.ResolvedBy + ")"
}
