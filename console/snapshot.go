package console

import (
	"context"
	"log/slog"
	"time"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/inbox/repair"
	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/schema"
	"github.com/semel-go/semel/story"
)

// maxCauses is the number of causes that one page lists.
const maxCauses = health.MaxCauses

// snapshot is the state of the whole installation. All requests share it, so
// it never changes after it was read.
type snapshot struct {
	// clock has the database's time at the read.
	clock

	Axis axis
	read time.Time

	Groups       dlq.Groups
	Causes       []*cause
	Consumers    []*consumer
	Accounts     []health.Account
	Outbox       *outboxState
	UnknownCalls int64

	// Jobs holds the running jobs.
	Jobs []jobState

	// Mine holds the concerns that need a person, and Unknown the parts that could not be read.
	// Paused holds the recent pauses of operators with the recoveries that wait for them.
	// Held holds the waits for accounts, which need not end by themselves, and Recovering the rest.
	Mine, Unknown, Paused, Held, Recovering []*row

	// HasLosses is set if Mine has a concern about lost commits.
	HasLosses bool

	processes []story.Process
}

func (h *Handler) readSnapshot(ctx context.Context, r timeRange) (*snapshot, error) {
	if err := schema.Check(ctx, h.pool, h.cfg.Schema); err != nil {
		return nil, err
	}
	state := h.concerns.Read(ctx, h.pool)
	// The tables of the page need these parts. Any other is shown as a concern.
	err := state.Err(health.PartConsumers, health.PartActivity, health.PartLetters, health.PartEvents, health.PartMessages)
	if err != nil {
		return nil, err
	}
	h.readings.compare(state)
	overview, groups := health.Summarize(state), state.Causes
	if groups.Incomplete {
		h.catchUp()
	}
	if r.ID == "" {
		r = fittingRange(overview.At, startOf(overview.Concerns))
	}
	s := &snapshot{clock: clock{groups.At}, Axis: axisAt(groups.At, r), read: time.Now(), Groups: groups, Accounts: state.Accounts()}
	s.processes, err = h.stories.Processes(ctx, h.pool, s.Now.Add(-restartMemory))
	if err != nil {
		return nil, err
	}
	s.Consumers, err = h.readConsumers(ctx, s, overview)
	if err != nil {
		return nil, err
	}
	s.Causes, err = h.readCauses(ctx, s, groups.List)
	if err != nil {
		return nil, err
	}
	s.Outbox, err = h.readOutbox(ctx, s, overview)
	if err != nil {
		return nil, err
	}
	for _, c := range state.Consumers {
		s.UnknownCalls += c.UnknownCalls.N
	}
	s.Jobs, err = h.readJobs(ctx, s.clock, repair.JobFilter{State: repair.Running, Limit: maxJobs})
	if err != nil {
		return nil, err
	}
	s.addRows(overview.Concerns)
	return s, nil
}

func (s *snapshot) isFresh() bool { return s != nil && time.Since(s.read) <= freshFor }

// Consumer returns the state of a consumer. An unknown one has only a name.
func (s *snapshot) Consumer(name string) *consumer {
	for _, c := range s.Consumers {
		if c.Name == name {
			return c
		}
	}
	return &consumer{Summary: &health.Summary{Consumer: &health.Consumer{Name: name}}}
}

// catchUp sorts the dead letters from before the migration into groups. After a
// failure it does not try again: the role may be read-only.
func (h *Handler) catchUp() {
	if !h.catchingUp.CompareAndSwap(false, true) {
		return
	}
	h.background.start(func(ctx context.Context) {
		if err := h.letters.CatchUp(ctx, h.pool, nil); err != nil && ctx.Err() == nil {
			h.cfg.Logger.WarnContext(ctx, "console could not group older dead letters", slog.String("error", describe(err)))
		}
	})
}
