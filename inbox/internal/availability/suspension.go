package availability

import (
	"context"
	"slices"

	"github.com/semel-go/semel/inbox/internal/schedule"
)

// suspension is an outage by decision. No probe and no trial can end it.
type suspension struct {
	barrier *schedule.Barrier
	lifted  chan struct{}
}

// Suspend holds all messages and pauses all sources until lift is called, also those that
// are added later. The caller must call lift once, before it suspends again.
func (m *Monitor) Suspend() (lift func()) {
	s := &suspension{barrier: m.cfg.Schedule.Close(schedule.All), lifted: make(chan struct{})}
	m.change(func() {
		m.suspension = s
		if len(m.sources) > 0 {
			m.reportSuspension()
		}
	})
	return func() {
		m.change(func() { m.suspension = nil })
		m.cfg.Schedule.Open(s.barrier)
		close(s.lifted)
	}
}

// reportSuspension reports the current suspension for as long as it pauses a source. The caller holds mu.
func (m *Monitor) reportSuspension() {
	s, sources := m.suspension, slices.Clone(m.sources)
	m.spawn(func(ctx context.Context) {
		ended := m.cfg.ReportSuspension(ctx)
		for _, source := range sources {
			source.Blocked()
		}
		select {
		case <-s.lifted:
			ended(true)
		case <-ctx.Done():
			ended(false)
		}
	})
}
