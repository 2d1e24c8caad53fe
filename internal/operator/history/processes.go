package history

import (
	"context"
	"fmt"
	"time"

	"github.com/semel-go/semel/internal/tables/activity"
)

// maxListed bounds the lists of processes and pauses.
const maxListed = 1000

// Process is one start of a consumer or a relay.
type Process struct {
	Consumer string // empty for a relay
	Name     string // host and process id, or the relay's name
	Version  string // the program's revision or module version, if it has one

	StartedAt time.Time
	SeenAt    time.Time // when it last wrote its activity
	StoppedAt time.Time // zero unless it shut down

	// Alive reports that the process has not shut down, and has written within 35 seconds.
	Alive bool

	// OnDemand reports a program that calls neither Run nor Work of its inbox. It writes its activity
	// only after messages, so silence does not mean a crash.
	OnDemand bool
}

// Processes returns the processes that were seen at since or later. It returns at most
// 1,000, the latest start first.
func (s Store) Processes(ctx context.Context, q Querier, since time.Time) ([]Process, error) {
	var all []Process
	var p Process
	r := s.reader(q)
	err := r.each(ctx, r.sql("processes"), []any{since, maxListed},
		[]any{&p.Consumer, &p.Name, &p.Version, utc{&p.StartedAt}, utc{&p.SeenAt}, utc{&p.StoppedAt}, &p.Alive, &p.OnDemand},
		func() { all = append(all, p) })
	if err != nil {
		return nil, fmt.Errorf("list processes: %w", err)
	}
	return all, nil
}

// PauseCause says why a process waited.
type PauseCause string

// The causes of a pause.
const (
	PauseDatabase   PauseCause = activity.Database   // the database was unavailable
	PauseGate       PauseCause = activity.Gate       // a dependency of all messages was unavailable
	PauseDependency PauseCause = activity.Dependency // only the messages that need this dependency waited
	PauseStalled    PauseCause = activity.Stalled    // Semel's own statements failed for many messages in a row
	PauseTooOld     PauseCause = activity.TooOld     // many messages in a row were too old to be deduplicated; restart the process
	PauseBroker     PauseCause = activity.Broker     // a relay could not publish an aggregate type, or a source could not read
	PauseOperator   PauseCause = activity.Operator   // an operator had paused the consumer
)

// Pause is a time in which one process waited.
type Pause struct {
	Consumer string // empty for a relay
	Process  string // see [Process.Name]
	Cause    PauseCause

	// Dependency is the name of the circuit breaker. For a relay it is the aggregate type, if the cause is
	// [PauseBroker] or "max_blocked". The latter means that the relay had stopped that type at its MaxBlocked,
	// the limit for aggregates that wait behind a failed event.
	Dependency string

	// Error is the error that began the pause. For a circuit breaker or a broker, it is the latest error
	// that the process has reported.
	Error string

	// EndedAt is zero while the pause continues. If the process is not alive, the pause
	// ends at its last write.
	BeganAt, EndedAt time.Time
}

// Pauses returns the pauses that lasted until since or later. It returns at most 1,000:
// the current ones first, then the latest.
func (s Store) Pauses(ctx context.Context, q Querier, since time.Time) ([]Pause, error) {
	var all []Pause
	var p Pause
	r := s.reader(q)
	err := r.each(ctx, r.sql("pauses"), []any{since, maxListed},
		[]any{&p.Consumer, &p.Process, &p.Cause, &p.Dependency, &p.Error, utc{&p.BeganAt}, utc{&p.EndedAt}},
		func() { all = append(all, p) })
	if err != nil {
		return nil, fmt.Errorf("list pauses: %w", err)
	}
	return all, nil
}
