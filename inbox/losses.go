package inbox

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/semel-go/semel/internal/tables/activity"
	"github.com/semel-go/semel/internal/tables/lostcommits"
)

// Loss describes acknowledged messages whose commits a failover or a restore has removed.
//
// For a source that cannot go back, the span is wider than the loss. It refers to a message's
// OccurredAt or Origin.Time, and without these to the time of its handling. If a consumer has
// both a span and a gap in Kafka, accepting the span leaves the gap open.
type Loss struct {
	// Source is the Kafka group. It is empty for the sources that cannot go back.
	Source string

	// The offsets from FromOffset up to, but without, ToOffset must be read again.
	// Topic is empty if the source cannot go back.
	Topic                string
	Partition            int32
	FromOffset, ToOffset int64

	// The lost commits were made between Since and Until. If the source cannot go back,
	// the messages of that span must be sent again.
	Since, Until time.Time
}

// blindSpot shows operators one reason why lost commits would go unnoticed. The zero value
// shows none. It is not safe for concurrent use.
type blindSpot struct{ endAlarm func() }

// set raises the alarm, or ends it if cause is nil. An outage of the database has its own report.
func (b *blindSpot) set(in *Inbox, subject string, cause error) {
	if cause == nil || in.intake.monitor.DatabaseIsDown() {
		b.clear()
		return
	}
	b.raise(in, subject, cause)
}

func (b *blindSpot) raise(in *Inbox, subject string, cause error) {
	if b.endAlarm == nil {
		b.endAlarm = in.activity.Alarm(activity.Unwatched, subject, cause)
	}
}

func (b *blindSpot) clear() {
	if b.endAlarm != nil {
		b.endAlarm()
		b.endAlarm = nil
	}
}

// knownLosses holds the open losses for [Stats], by the part of the process that watches them.
// It is safe for concurrent use.
type knownLosses struct {
	mu sync.Mutex // guards byTracker

	// byTracker has the key nil for the losses of sources that cannot go back.
	byTracker map[*tracker][]lostcommits.Loss
}

// set replaces the losses of one tracker.
func (k *knownLosses) set(of *tracker, losses []lostcommits.Loss) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(losses) == 0 {
		delete(k.byTracker, of)
		return
	}
	if k.byTracker == nil {
		k.byTracker = make(map[*tracker][]lostcommits.Loss)
	}
	k.byTracker[of] = losses
}

// snapshot returns each loss once, the earliest first. Two sources may share a group.
func (k *knownLosses) snapshot() []Loss {
	k.mu.Lock()
	defer k.mu.Unlock()
	var all []Loss
	for _, losses := range k.byTracker {
		for _, l := range losses {
			public := Loss{Source: l.Source, Since: l.Since, Until: l.Until}
			if g := l.Gap; g != nil {
				public.Topic, public.Partition, public.FromOffset, public.ToOffset = g.Topic, g.Number, g.From, g.To
			}
			all = append(all, public)
		}
	}
	slices.SortFunc(all, func(a, b Loss) int {
		return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.Source, b.Source), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return slices.Compact(all)
}
