package availability

import (
	"context"
	"slices"

	"github.com/semel-go/semel/inbox/internal/lanes"
)

// pause is an operator's pause. No probe and no trial can end it.
type pause struct {
	hold   *lanes.Hold
	lifted chan struct{}
}

// Pause holds all messages and pauses all sources until lift is called. That includes the sources that are
// added later. The caller must call lift once, before the next Pause.
func (m *Monitor) Pause() (lift func()) {
	p := &pause{hold: m.cfg.Dispatcher.Hold(lanes.All), lifted: make(chan struct{})}
	m.change(func() {
		m.pause = p
		if len(m.sources) > 0 {
			m.reportPause()
		}
	})
	return func() {
		m.change(func() { m.pause = nil })
		m.cfg.Dispatcher.Release(p.hold)
		close(p.lifted)
	}
}

// reportPause reports the current pause for as long as the monitor has a source. The caller holds mu.
func (m *Monitor) reportPause() {
	p, sources := m.pause, slices.Clone(m.sources)
	m.spawn(func(ctx context.Context) {
		ended := m.cfg.ReportPause(ctx)
		for _, source := range sources {
			source.Blocked() // a source that is shutting down then stops waiting for its held messages
		}

		// The argument of ended says whether the pause was lifted.
		select {
		case <-p.lifted:
			ended(true)
		case <-ctx.Done():
			ended(false)
		}
	})
}
