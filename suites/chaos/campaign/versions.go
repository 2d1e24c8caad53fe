package campaign

import (
	"fmt"

	"github.com/semel-go/semel/suites/chaos/wire"
)

// versions mixes old and new processes under one supervisor.
type versions struct {
	// old is the path of the old binary. If it is empty, all processes are new.
	old string

	// surplus is the number of running old processes, minus that of the new ones.
	surplus int

	// lastOld is true if the process that started last was an old one.
	lastOld bool

	work Work
}

// next returns the binary to start. It keeps both versions equal in number, and
// alternates in a group of one process.
func (v *versions) next(current string) string {
	v.lastOld = v.old != "" && (v.surplus < 0 || v.surplus == 0 && !v.lastOld)
	if v.lastOld {
		v.surplus++
		return v.old
	}
	v.surplus--
	return current
}

// observe records the exit of a process, or the work that it reports.
func (v *versions) observe(e event) {
	if v.old == "" {
		return
	}
	work, side := &v.work.New, -1
	if e.process.binary == v.old {
		work, side = &v.work.Old, 1
	}
	switch {
	case e.ended:
		v.surplus -= side
	case e.report.Kind == wire.Settled:
		*work++
	case e.report.Kind == wire.Noted:
		*work += len(e.report.IDs)
	}
}

// kills adds a few to the planned kills while one version has done no work. A standby
// gets messages only after the active process is killed.
func (v *versions) kills(planned int) int {
	const extra = 8
	if v.old != "" && min(v.work.Old, v.work.New) == 0 {
		return planned + extra
	}
	return planned
}

// Work counts the messages that each version settled, or the events that it published.
// It is zero in a campaign without an old version.
type Work struct{ Old, New int }

func (w Work) plus(other Work) Work { return Work{w.Old + other.Old, w.New + other.New} }

func (w Work) numbers() string {
	if w == (Work{}) {
		return ""
	}
	return fmt.Sprintf(" by_old=%d by_new=%d", w.Old, w.New)
}

// err reports a campaign in which only one version did any work.
func (w Work) err(broker wire.Broker) error {
	if (w.Old == 0) != (w.New == 0) {
		return fmt.Errorf("only one version did work on %s:%s", broker, w.numbers())
	}
	return nil
}
