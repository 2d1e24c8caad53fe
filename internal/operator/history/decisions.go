package history

import (
	"context"
	"slices"
	"time"

	"github.com/semel-go/semel/internal/tables/audit"
)

// readDecisions is a stage of [Store.Find]. It adds the operators' decisions, such as replays, as steps to
// the messages that were found, and then to the events. Each row is scanned into s, and appended as a copy.
func (f *finder) readDecisions(ctx context.Context) error {
	s := Step{Kind: Decision}
	targets := []any{utc{&s.At}, &s.Detail, &s.Note, &s.By, &s.Letter}
	err := f.eachOfTrails(ctx, f.found, f.sql("decisions"), "decisions", targets, func(t *trail) { f.addDecision(t, s) })
	if err != nil || len(f.history.Events) == 0 {
		return err
	}
	var ids []string
	for _, e := range f.history.Events {
		ids = append(ids, e.ID)
	}
	var event, row int // the event's position in ids, and the decision's number at that event, both from 1
	return f.each(ctx, f.sql("event_decisions"), []any{ids, maxPerMessage + 1}, append([]any{&event, &row}, targets...), func() {
		if row > maxPerMessage {
			f.limit("An event has more than %d decisions: the rest are not shown.", maxPerMessage)
			return
		}
		e := &f.history.Events[event-1]
		e.Steps = append(e.Steps, s)
	})
}

// addDecision adds a decision that is stored under the id of t. It may concern the letter of a mismatch.
func (f *finder) addDecision(t *trail, s Step) {
	for _, m := range append(f.mismatchesOf(t), t) {
		if slices.ContainsFunc(m.Letters, func(l Letter) bool { return l.ID == s.Letter }) {
			m.Steps = append(m.Steps, s)
			return
		}
	}
	if s.Letter != 0 && (s.Detail == "replay" || s.Detail == "reopen") {
		f.limit("Dead letter %d was purged or is not shown. If it was a mismatch, its processing is missing here, and its time is shown for the first message with this id.", s.Letter)
	}
	t.Steps = append(t.Steps, s)
}

// readJobNotes is a stage of [Store.Find]. It gives each discard by a job the operator's note on that job.
func (f *finder) readJobNotes(ctx context.Context) error {
	var discards []*Step
	var letters []int64
	var times []time.Time
	for _, t := range f.found {
		for i := range t.Steps {
			if s := &t.Steps[i]; s.Kind == Decision && s.Detail == "discard" && s.Note == "" {
				discards, letters, times = append(discards, s), append(letters, s.Letter), append(times, s.At)
			}
		}
	}
	if len(discards) == 0 {
		return nil
	}
	var discard int // the position in discards, from 1
	var note string
	args := []any{letters, times, audit.JobPrefix}
	return f.each(ctx, f.sql("job_notes"), args, []any{&discard, &note}, func() { discards[discard-1].Note = note })
}
