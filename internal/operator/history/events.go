package history

import (
	"context"
	"slices"
	"time"

	"github.com/google/uuid"
)

// This file adds the outbox's events to a history. Its methods are stages of [Store.Find].
// f.text is the search text, and f.limit tells the operator that a part of the history is missing.

// The outbox has an index on aggregate id and correlation id only if the user has created the optional
// ones: see the package comment. Without them, a search reads only this many of the newest events, and of
// the events that wait to be published.
const (
	recentEvents  = 10_000
	waitingEvents = 10_000
)

// matchEvents adds the events whose id, aggregate id or correlation id is the search text. It also notes
// the ids of their messages with [finder.consider], so that a later stage reads those messages.
func (f *finder) matchEvents(ctx context.Context) error {
	if !f.readsOutbox {
		f.limit("Events are missing: the database role lacks permission to read the outbox.")
		return nil
	}
	if f.text == "" { // Find leaves text empty if the searched id has bytes that no text column can hold
		return nil
	}
	sql, args := f.sql("match_events"), []any{f.text, maxEvents + 1, f.aggregateType, recentEvents}
	if !f.outboxIndexed {
		sql, args = f.sql("match_recent_events"), append(args, waitingEvents)
	}
	var ids []string
	var partial bool
	if err := f.each(ctx, sql, args, []any{&ids, &partial}, func() {}); err != nil {
		return err
	}
	if partial {
		f.limit("Only recent and waiting events were searched by aggregate id and correlation id: see \"Searching a large outbox\" in docs/reference/outbox.md.")
	}
	if id, err := uuid.Parse(f.text); err == nil && f.aggregateType == "" { // the text may also be an event's own id
		ids = slices.Insert(ids, 0, id.String())
	}
	err := f.readEvents(ctx, ids, nil)
	for _, e := range f.history.Events {
		f.consider(e.CausationID) // the message whose handler wrote the event
		f.consider(e.ID)          // the event itself, as a message at the consumers that received it
	}
	return err
}

// readWrittenEvents adds the events that the handlers of the found messages wrote. If a found message was
// itself published from this outbox, it also adds the event with that message's id.
func (f *finder) readWrittenEvents(ctx context.Context) error {
	if !f.readsOutbox {
		return nil
	}
	var ids []string
	for _, t := range f.found {
		ids = append(ids, t.claimedAs) // the message's id as a UUID, which is the form of an event's id
	}
	return f.readEvents(ctx, ids, f.causes())
}

// readBlockingEvents adds the failed events that the bounds may have left out: those that hold up a pending
// event of the history, those of the searched aggregate, and those that a found message wrote.
func (f *finder) readBlockingEvents(ctx context.Context) error {
	var types, aggregates, ids []string
	for i := range f.history.Events {
		if e := &f.history.Events[i]; e.State == "pending" || f.history.MoreEvents && e.AggregateID == string(f.key) {
			types, aggregates = append(types, e.AggregateType), append(aggregates, e.AggregateID)
		}
	}
	if len(types) == 0 && !f.history.MoreEvents {
		return nil
	}
	args := []any{types, aggregates, f.causes(), maxEvents, waitingEvents}
	if err := f.each(ctx, f.sql("blocking_events"), args, []any{&ids}, func() {}); err != nil || len(ids) == 0 {
		return err
	}
	return f.readEvents(ctx, ids, nil)
}

// readEvents adds the events that have one of the ids or causation ids.
func (f *finder) readEvents(ctx context.Context, ids, causes []string) error {
	var e Event
	targets := []any{
		&e.ID, &e.Type, &e.AggregateType, &e.AggregateID, &e.CorrelationID, &e.CausationID, &e.Source, &e.State, &e.Error, &e.Attempts,
		utc{&e.CreatedAt},
		utc{&e.PublishedAt},
		utc{&e.QuarantinedAt},
		utc{&e.DiscardedAt},
		utc{&e.NextAttemptAt},
		utc{&e.FirstFailedAt},
	}
	return f.each(ctx, f.sql("events"), []any{ids, causes, maxEvents + 1}, targets, func() {
		switch {
		case slices.ContainsFunc(f.history.Events, func(known Event) bool { return known.ID == e.ID }): // the history has it already
		case len(f.history.Events) >= maxEvents && (!e.IsTroubled() || len(f.history.Events) >= 2*maxEvents):
			f.history.MoreEvents = true
			f.limit("More events match: at most %d are shown, and any that have failed.", maxEvents)
		default:
			f.history.Events = append(f.history.Events, withSteps(e))
		}
	})
}

// withSteps returns e with its history. A step whose time is zero has not happened.
func withSteps(e Event) Event {
	e.Steps = slices.DeleteFunc([]Step{
		{At: e.CreatedAt, Kind: EventWritten, Detail: e.Type},
		{At: e.QuarantinedAt, Kind: EventQuarantined, Detail: e.Type, Error: e.Error},
		{At: e.DiscardedAt, Kind: EventDiscarded, Detail: e.Type},
		{At: e.PublishedAt, Kind: EventPublished, Detail: e.Type},
	}, func(s Step) bool { return s.At.IsZero() })
	return e
}

// addFailures adds one step for the failed attempts, of which the outbox keeps only the number and the last error.
// If a retry has cleared their time, the step precedes that decision.
func (e *Event) addFailures() {
	step := Step{At: e.FirstFailedAt, Kind: EventFailed, Detail: e.Type, Attempt: e.Attempts, Error: e.Error, near: e.CreatedAt}
	if !e.QuarantinedAt.IsZero() { // the step of the quarantine has the last attempt and its error
		if e.Attempts <= 1 {
			return
		}
		step.Error = ""
	}
	for _, s := range e.Steps {
		if s.Kind == Decision && s.Detail == "retry_event" {
			step.near = s.At.Add(-time.Microsecond)
		}
	}
	if e.Attempts > 0 {
		e.Steps = slices.Insert(e.Steps, min(1, len(e.Steps)), step) // after the writing, if their times are equal
	}
}
