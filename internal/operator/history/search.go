package history

import (
	"context"
	"slices"

	"github.com/semel-go/semel/internal/display"
)

// searchedCalls bounds the search for a call's idempotency key, which has no index.
const searchedCalls = 500_000

// Search is [Store.Find] for a text that an operator has typed. If nothing else matches, it tries id as the
// idempotency key of a call, which can take a moment.
//
// With an aggregateType, id is only the id of such an aggregate. The history then has that aggregate's events,
// and the messages that wrote or received them: see [History.AggregateTypes].
func (s Store) Search(ctx context.Context, q Querier, id, aggregateType string) (*History, error) {
	if aggregateType != "" {
		if err := checkQuery(id, aggregateType); err != nil {
			return nil, err
		}
		f := s.finder(q, id)
		f.aggregateType = aggregateType
		return f.run(ctx, f.matchAggregate)
	}
	found, err := s.Find(ctx, q, id)
	if err != nil || !found.IsEmpty() {
		return found, err
	}
	f := s.finder(q, id)
	f.history.Limits = found.Limits
	return f.run(ctx, f.matchCallKey)
}

// matchAggregate adds the events of one aggregate. It then forgets the search text, which may also be the id
// of an unrelated message or request.
func (f *finder) matchAggregate(ctx context.Context) error {
	err := f.matchEvents(ctx)
	f.text = ""
	f.limit("Messages are shown only if they wrote or received an event of this aggregate.")
	return err
}

// matchCallKey adds candidates: the messages with a call that has the search text as its idempotency key.
func (f *finder) matchCallKey(ctx context.Context) error {
	if f.text == "" {
		return nil
	}
	var partial bool
	err := f.each(ctx, f.sql("match_call_key"), []any{f.text, maxMessages + 1, searchedCalls}, []any{&f.candidates, &partial}, func() {})
	if partial && len(f.candidates) == 0 {
		f.limit("Only the calls without an outcome, and %s, were searched by idempotency key.", display.Count(searchedCalls, "other call"))
	}
	return err
}

// aggregateTypes returns the types of the history's aggregates that have the search text as their id.
func (f *finder) aggregateTypes() (types []string) {
	for i := range f.history.Events {
		if e := &f.history.Events[i]; e.AggregateID == string(f.key) {
			types = append(types, e.AggregateType)
		}
	}
	slices.Sort(types)
	return slices.Compact(types)
}
