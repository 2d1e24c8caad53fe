package story

import "context"

// readDecisions is a stage of [Store.Find]. It adds the operators' decisions, such as replays, as steps to
// the messages that were found, and then to the events. Each row is scanned into s, and appended as a copy.
func (f *finder) readDecisions(ctx context.Context) error {
	s := Step{Kind: Decision}
	targets := []any{utc{&s.At}, &s.Detail, &s.Note, &s.By, &s.Letter}
	err := f.eachOfTrails(ctx, f.found, f.sql("decisions"), "decisions", targets, func(t *trail) { t.Steps = append(t.Steps, s) })
	if err != nil || len(f.story.Events) == 0 {
		return err
	}
	var ids []string
	for _, e := range f.story.Events {
		ids = append(ids, e.ID)
	}
	var event, row int // the event's position in ids, and the decision's number at that event, both from 1
	return f.each(ctx, f.sql("event_decisions"), []any{ids, maxPerMessage + 1}, append([]any{&event, &row}, targets...), func() {
		if row > maxPerMessage {
			f.limit("An event has more than %d decisions: the rest is left out.", maxPerMessage)
			return
		}
		e := &f.story.Events[event-1]
		e.Steps = append(e.Steps, s)
	})
}
