package history

import (
	"context"
	"maps"
	"slices"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/brokers/producers"
)

// A message can be processed while a timer that it has set becomes a dead letter. So the stages of
// [Store.Find] in this file follow messages to their timers. A timer's cause is the message that set it. A
// renewal is a timer that was set by an earlier timer of the same name. See "Timers" in the package comment.

// maxTimers bounds the timers that a history follows. They do not count towards maxMessages,
// or a busy key would leave no room for a dead timer.
const maxTimers = 100

const tooManyTimers = "The messages have set more timers: at most %d are shown, dead-lettered ones first."

// matchTimerName tries the search text as a timer's name. A later stage reads the ids in f.candidates.
func (f *finder) matchTimerName(ctx context.Context) error {
	ids, err := f.latestTimers(ctx, []string{f.text}, f.consumers)
	f.candidates = append(f.candidates, ids...)
	return err
}

// latestTimers returns the UUID of the latest timer of each name, at each of the consumers. It finds them through
// the names' aliases: rows of processed_messages that lead from a name to its latest timer.
func (f *finder) latestTimers(ctx context.Context, names []string, consumers []int32) (ids []string, err error) {
	var aliases []string
	for _, name := range names {
		aliases = append(aliases, dedup.HashID(producers.TimerAlias(name)...).String())
	}
	var id string
	err = f.each(ctx, f.sql("match_timer_name"), []any{aliases, consumers}, []any{&id}, func() {
		ids = append(ids, dedup.MessageID(id).String())
	})
	return ids, err
}

// followNames adds the latest timer of each name in the history. All renewals keep the cause of the first
// timer of their name, so followTimers does not get from one renewal to the next.
//
// A name belongs to one consumer. For example, the timers of all schedules have the same name.
func (f *finder) followNames(ctx context.Context) error {
	namesOf := map[int32][]string{}
	for _, t := range f.found {
		for _, id := range t.names { // the id of a named timer contains its name
			if name := producers.TimerName(id); name != "" && !slices.Contains(namesOf[t.consumerID], name) {
				namesOf[t.consumerID] = append(namesOf[t.consumerID], name)
			}
		}
	}

	// The search text may be the id of a timer that has left no trace, so that its consumer is unknown.
	if name := producers.TimerName(f.text); name != "" && len(namesOf) == 0 {
		for _, consumer := range f.consumers {
			namesOf[consumer] = []string{name}
		}
	}
	f.candidates = nil
	for _, consumer := range slices.Sorted(maps.Keys(namesOf)) {
		ids, err := f.latestTimers(ctx, namesOf[consumer], []int32{consumer})
		if err != nil {
			return err
		}
		f.candidates = append(f.candidates, ids...)
	}
	return f.readCandidates(ctx)
}

// followExtraRuns adds the run that a schedule's timer has started because an operator ran that timer. The period
// of such a run ends at the time of the timer's claim, and that time gives the run's id.
func (f *finder) followExtraRuns(ctx context.Context) error {
	runs := map[*trail]string{}
	f.candidates = nil
	for _, t := range f.found {
		if t.hasCommitted() && slices.ContainsFunc(t.names, func(id string) bool { return producers.TimerName(id) == producers.Clock }) {
			runs[t] = producers.RunID(t.Consumer, t.processedAt)
			f.consider(runs[t])
		}
	}
	if err := f.readCandidates(ctx); err != nil {
		return err
	}
	for timer, run := range runs {
		if slices.ContainsFunc(f.found, func(t *trail) bool { return t.hasID(run) }) {
			timer.ExtraRun = run
		}
	}
	return nil
}

// followTimers adds the timers that the messages have set, and those that these timers have set.
// Each round must find a further timer, so maxTimers also bounds the rounds.
func (f *finder) followTimers(ctx context.Context) error {
	var timers []string
	for causes := f.causes(); len(causes) > 0; {
		var next []string
		// claimedAs is the UUID under which the tables hold a timer. id is its id as text, which the timers that
		// it has set name as their cause. It is empty if the row stores no text, as for an id that is a UUID.
		var claimedAs, id string
		err := f.each(ctx, f.sql("timers"), []any{causes, maxTimers + 1}, []any{&claimedAs, &id}, func() {
			switch {
			case slices.Contains(timers, claimedAs):
			case len(timers) == maxTimers:
				f.limit(tooManyTimers, maxTimers)
			default:
				timers, next = append(timers, claimedAs), append(next, id)
			}
		})
		if err != nil {
			return err
		}
		causes = next
	}
	// A trail is the history of one message at one consumer. readTrails adds those of the timers to f.found.
	cut, err := f.readTrails(ctx, timers, maxTimers)
	if cut {
		f.limit(tooManyTimers, maxTimers)
	}
	return err
}

// followCorrelations adds the dead timers that share a correlation id with the history. followTimers can miss
// them, because a handled timer leaves no link to its cause. But that timer has passed the correlation id on
// to the timers that it has set.
func (f *finder) followCorrelations(ctx context.Context) error {
	if !slices.ContainsFunc(f.found, (*trail).hasCommitted) && len(f.history.Events) == 0 { // a message that still waits has set no timer
		return nil
	}
	var known []string
	for _, t := range f.found {
		known = append(known, t.CorrelationID)
	}
	for i := range f.history.Events {
		known = append(known, f.history.Events[i].CorrelationID)
	}
	slices.Sort(known)
	known = slices.DeleteFunc(slices.Compact(known), func(id string) bool { return id == "" })
	if len(known) == 0 {
		return f.noteUntracedTimers(ctx)
	}
	var ids []string
	var id string
	if err := f.each(ctx, f.sql("correlated_timers"), []any{known, maxTimers + 1}, []any{&id}, func() { ids = append(ids, id) }); err != nil {
		return err
	}
	cut, err := f.readTrails(ctx, ids, maxTimers)
	if cut {
		f.limit(tooManyTimers, maxTimers)
	}
	return err
}

// noteUntracedTimers warns that dead timers may be missing from the history. It applies if no row has kept
// the correlation id of a handled message, and some timer has died since.
func (f *finder) noteUntracedTimers(ctx context.Context) error {
	i := slices.IndexFunc(f.found, (*trail).hasCommitted)
	if i < 0 {
		return nil
	}
	var id, correlation string
	return f.each(ctx, f.sql("untraced_timer"), []any{f.found[i].processedAt}, []any{&id, &correlation}, func() {
		f.limit("If this message has set a timer that has run, the jobs of that timer are missing here: search for its correlation id. "+
			"Some jobs, which may be unrelated, have been dead-lettered since, such as %q with the correlation id %q.", id, correlation)
	})
}

// noteDeadTimers adds the id of each dead timer to the DeadTimers of the messages that have led to it.
func (f *finder) noteDeadTimers() {
	for _, t := range f.found {
		if t.State == "dead" && t.SetBy != "" {
			f.noteAtCauses(t, t.ID)
		}
	}
}

// noteAtCauses adds the id dead to the DeadTimers of the causes of timer, and of their causes in turn.
//
// A handled timer does not name its cause, which would end the walk. But if a chain's first message has no
// correlation id, the timers get that message's id as their correlation id. So that id is compared too.
func (f *finder) noteAtCauses(timer *trail, dead string) {
	for _, t := range f.found {
		isCause := t.hasID(timer.SetBy) || t.hasID(timer.CorrelationID) || t.isRenewedBy(timer)
		if !isCause || t == timer || slices.Contains(t.DeadTimers, dead) {
			continue
		}
		t.DeadTimers = append(t.DeadTimers, dead)
		if t.SetBy != "" {
			f.noteAtCauses(t, dead)
		}
	}
}

// isRenewedBy reports whether t is a processed timer, and timer a dead one with the same name and consumer.
func (t *trail) isRenewedBy(timer *trail) bool {
	name := producers.TimerName(t.ID)
	sameName := name != "" && name == producers.TimerName(timer.ID) && t.consumerID == timer.consumerID
	return sameName && t.State == "processed" && timer.State == "dead"
}
