package activity

import (
	"slices"
	"time"
)

// The causes of a pause, as package history documents them.
const (
	Database    = "database"
	Gate        = "gate"
	Dependency  = "dependency"
	Stalled     = "stalled"
	TooOld      = "too_old"
	Broker      = "broker"
	LostCommits = "lost_commits"
	Operator    = "operator"
	MaxBlocked  = "max_blocked" // a relay has stopped an aggregate type

	WrongDestination = "wrong_destination" // a relay has stopped, because the outbox has another destination
	TopologyConflict = "topology_conflict" // the broker refuses the declarations of a relay's publisher
)

const (
	// maxPauses bounds the ended pauses of one write, and the aggregate types that fail at once.
	maxPauses = 100

	// brokerPauseExpiry ends a pause with the cause [Broker] after this time without a failure. Usually a
	// success ends it, but none comes if the failing events are discarded or move to another relay.
	brokerPauseExpiry = 2 * time.Minute
)

// pause is a row of activity_pauses. That table has each wait of a process: an outage as
// well as an operator's pause.
type pause struct {
	Number     int64     `json:"number"`
	Cause      string    `json:"cause"`
	Dependency string    `json:"dependency"`
	Error      string    `json:"error"`
	BeganAt    time.Time `json:"began_at"`
	EndedAt    time.Time `json:"ended_at,omitzero"`

	// failedAt is the time of the last failure, in a pause of a broker.
	failedAt time.Time

	// latest returns the current error. It is nil in a pause of a broker, where each failure sets Error.
	latest func() error

	// written is set if the row of the pause may exist.
	written bool
}

// pauses holds the open pauses, and the ended ones that the next write must record.
type pauses struct {
	count int64 // the Number of the latest pause
	open  []*pause
	ended []pause
}

func (ps *pauses) begin(cause, dependency, text string) *pause {
	ps.count++
	p := &pause{
		Number: ps.count, Cause: cause, BeganAt: time.Now(),
		Dependency: storable(dependency, maxNameBytes), Error: text,
	}
	ps.open = append(ps.open, p)
	return p
}

// end keeps the ended pause for the next write. Beyond maxPauses it keeps only a pause that may have a
// row, because that row would otherwise stay open.
func (ps *pauses) end(p *pause, at time.Time) {
	i := slices.Index(ps.open, p)
	if i < 0 {
		return
	}
	ps.open = slices.Delete(ps.open, i, i+1)
	p.EndedAt = at
	if p.written || len(ps.ended) < maxPauses {
		ps.ended = append(ps.ended, *p)
	}
}

// take returns the rows for a write: all open pauses, and those that ended since the last call.
func (ps *pauses) take() []pause {
	for _, p := range slices.Clone(ps.open) {
		if p.Cause == Broker && time.Since(p.failedAt) > brokerPauseExpiry {
			ps.end(p, p.failedAt)
		}
	}
	rows := ps.ended
	ps.ended = nil
	for _, p := range ps.open {
		p.written = true
		rows = append(rows, *p)
	}
	return rows
}

func (ps *pauses) ofBroker(aggregateType string) *pause {
	for _, p := range ps.open {
		if p.Cause == Broker && p.Dependency == aggregateType {
			return p
		}
	}
	return nil
}

// Pause records the start of a pause. The caller must call end.
func (r *Recorder) Pause(cause, dependency string, err error) (end func()) {
	return r.PauseWithLatest(cause, dependency, func() error { return err })
}

// PauseWithLatest is [Recorder.Pause] for a pause whose error can change, as after each trial of a
// breaker. Each write during the pause records the current result of latest.
func (r *Recorder) PauseWithLatest(cause, dependency string, latest func() error) (end func()) {
	text := errorText(latest())
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.pauses.begin(cause, dependency, text)
	p.latest = latest
	r.schedule(r.interval)
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		if p.EndedAt.IsZero() { // an earlier call, or the recorder's shutdown, may have ended it
			r.pauses.end(p, time.Now())
			r.schedule(r.interval)
		}
	}
}

// refreshPauses updates the errors of the open pauses. It does not hold mu while it formats an error,
// because that runs the user's code.
func (r *Recorder) refreshPauses() {
	r.mu.Lock()
	open := slices.Clone(r.pauses.open)
	r.mu.Unlock()
	for _, p := range open {
		if p.latest == nil {
			continue
		}
		text := errorText(p.latest())
		r.mu.Lock()
		p.Error = text
		r.mu.Unlock()
	}
}

// PausedBy returns the sorted causes of the pauses that stop the intake. It reads only memory, so it works
// even if [Config.Off] has turned the writes off. It reports [Gate], the outage of a dependency that all
// messages need, as [Dependency]. It omits [Operator], which the inbox reports itself.
func (r *Recorder) PausedBy() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	var causes []string
	for _, p := range r.pauses.open {
		switch p.Cause {
		case Database, Stalled, TooOld, LostCommits:
			causes = append(causes, p.Cause)
		case Gate:
			causes = append(causes, Dependency)
		}
	}
	slices.Sort(causes)
	return slices.Compact(causes)
}

// BrokerFailed begins or continues the pause with the cause [Broker] for a relay's aggregate type. A
// consumer has no aggregate types, so the pause of its source gets the fixed name ownBroker instead.
func (r *Recorder) BrokerFailed(aggregateType string, cause error) {
	text := errorText(cause)
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.pauses.ofBroker(aggregateType)
	if p == nil {
		if len(r.pauses.open) >= maxPauses {
			return
		}
		p = r.pauses.begin(Broker, aggregateType, text)
	}
	p.Error, p.failedAt = text, time.Now()
}

// BrokerConfirmed ends the pause of an aggregate type, if it has one.
func (r *Recorder) BrokerConfirmed(aggregateType string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p := r.pauses.ofBroker(aggregateType); p != nil {
		r.pauses.end(p, time.Now())
	}
}
