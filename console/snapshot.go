package console

import (
	"context"
	"log/slog"
	"time"

	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/operator/history"
	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/schema"
)

// maxCauses is the number of causes, the groups of similar dead letters, that one page lists.
const maxCauses = health.MaxCauses

// snapshot is the state of the whole installation. All requests share it, so
// it never changes after it was read.
type snapshot struct {
	// clock has the database's time at the read.
	clock

	Axis axis      // the time axis of all charts
	read time.Time // this machine's time at the read

	// Groups has the most urgent groups of similar dead letters, and the totals of all groups. Causes has the
	// listed groups again, with their charts.
	Groups dlqstore.Groups
	Causes []*cause

	Consumers    []*consumer
	Accounts     []health.Account // the circuit breakers for which stored messages wait
	Outbox       *outboxState
	UnknownCalls int64 // the calls to providers whose outcome is unknown

	// Jobs holds the unfinished jobs.
	Jobs []jobState

	// These are the sections of the overview. Each row is a concern, a problem that package health has found.
	//   - Mine is the operator's own work: the concerns that need a person.
	//   - Unknown has the parts of the database that could not be read.
	//   - Paused has the recent pauses by operators, and what waits for a consumer that is paused or not running.
	//   - Held has the messages that wait for an account's circuit breaker, which may never end by itself.
	//   - Recovering has the rest.
	Mine, Unknown, Paused, Held, Recovering []*row

	// AllFailing is the result of [health.Overview.AllFailing].
	AllFailing *health.Concern

	// HasLosses is set if Mine has a concern about lost commits.
	HasLosses bool

	// processes has the recent processes of consumers and relays, the newest first.
	processes []history.Process
}

// readSnapshot reads a new snapshot, whose charts cover r. Pages get it through a [cache].
func (h *Handler) readSnapshot(ctx context.Context, r timeRange) (*snapshot, error) {
	if err := schema.Check(ctx, h.pool, h.cfg.Schema); err != nil {
		return nil, err
	}
	state := h.concerns.Read(ctx, h.pool)
	// The page cannot be shown without these parts. If any other part is unreadable, that becomes a row of Unknown.
	err := state.Err(health.PartConsumers, health.PartActivity, health.PartLetters, health.PartEvents, health.PartMessages)
	if err != nil {
		return nil, err
	}
	h.readings.compare(state) // writes into state how much the backlog of each account has grown
	overview, groups := health.Summarize(state), state.Causes
	if groups.Incomplete {
		h.catchUp()
	}
	if r.ID == "" { // the operator has chosen no range for the charts
		r = fittingRange(overview.At, startOf(overview.Concerns))
	}
	s := &snapshot{clock: clock{groups.At}, Axis: axisAt(groups.At, r), read: time.Now(), Groups: groups, Accounts: state.Accounts()}
	s.processes, err = h.histories.Processes(ctx, h.pool, s.Now.Add(-restartMemory))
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
	jobs, err := h.repair.Unfinished(ctx, h.pool, s.Now)
	if err != nil {
		return nil, err
	}
	for i := range jobs {
		s.Jobs = append(s.Jobs, h.stateOf(jobs[i], s.clock))
	}
	s.AllFailing = overview.AllFailing()
	s.addRows(overview.Problems())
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

// catchUp groups the dead letters that are older than the migration which added groups. It runs only once,
// even after a failure, because the database role may be read-only.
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
