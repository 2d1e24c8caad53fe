package story

import (
	"context"
	"slices"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/brokers/producers"
)

// maxTimers bounds the timers that a story follows. They do not count towards maxMessages,
// or a busy key would leave no room for a dead timer.
const maxTimers = 100

// matchTimerName finds the latest timer of that name at each consumer.
func (f *finder) matchTimerName(ctx context.Context) error {
	alias := dedup.HashID(producers.TimerAlias(f.text)...)
	var id string
	return f.each(ctx, f.sql("match_timer_name"), []any{alias.String(), f.consumers}, []any{&id}, func() { f.consider(id) })
}

// followTimers adds the timers that the messages have set, and those that these timers have set.
// Each round must find a further timer, so maxTimers also bounds the rounds.
func (f *finder) followTimers(ctx context.Context) error {
	const tooMany = "The messages have set more timers: the story follows at most %d, dead ones first."
	var timers []string
	for causes := f.causes(); len(causes) > 0; {
		var next []string
		var claimedAs, id string
		err := f.each(ctx, f.sql("timers"), []any{causes, maxTimers + 1}, []any{&claimedAs, &id}, func() {
			switch {
			case slices.Contains(timers, claimedAs):
			case len(timers) == maxTimers:
				f.limit(tooMany, maxTimers)
			default:
				timers, next = append(timers, claimedAs), append(next, id)
			}
		})
		if err != nil {
			return err
		}
		causes = next
	}
	cut, err := f.readTrails(ctx, timers, maxTimers)
	if cut {
		f.limit(tooMany, maxTimers)
	}
	return err
}

// noteDeadTimers names each dead timer at the messages that have led to it.
func (f *finder) noteDeadTimers() {
	for _, t := range f.found {
		if t.State == "dead" && t.SetBy != "" {
			f.noteAtCauses(t, t.ID)
		}
	}
}

// noteAtCauses walks back from timer. If a chain's first message has no correlation id, its
// timers get that message's id as theirs. That bridges the handled timers between them.
func (f *finder) noteAtCauses(timer *trail, dead string) {
	for _, t := range f.found {
		isCause := t.hasID(timer.SetBy) || t.hasID(timer.CorrelationID)
		if !isCause || t == timer || slices.Contains(t.DeadTimers, dead) {
			continue
		}
		t.DeadTimers = append(t.DeadTimers, dead)
		if t.SetBy != "" {
			f.noteAtCauses(t, dead)
		}
	}
}
