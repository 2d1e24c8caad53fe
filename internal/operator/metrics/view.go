package metrics

import (
	"errors"
	"slices"
	"time"

	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

// view adds the series for one state of the installation to a [Snapshot]. [Backlog] makes a view for each
// read.
type view struct {
	*Snapshot
	state     *health.State
	consumers *Labels
}

// A table is a part of the state, with the method that adds its series. Its name is the value of the label
// "table". These names are part of the released metrics, so they must not change.
type table struct {
	name string
	part health.Part
	add  func(view)
}

const messagesTable = "inbox_messages"

func allTables() []table {
	return []table{
		outboxTable(),
		{"calls", health.PartCalls, view.addCalls},
		{"dead_letters", health.PartLetters, view.addLetters},
		{messagesTable, health.PartMessages, view.addMessages},
		{"losses", health.PartLosses, view.addLosses},
	}
}

func outboxTable() table { return table{"outbox", health.PartEvents, view.addEvents} }

// addTable adds the series of a table. If the table could not be counted, it adds nothing and returns the
// reason.
func (v view) addTable(t table) error {
	if err := v.state.CountErr(t.part); err != nil {
		return err
	}
	v.add(BacklogTruncated, flag(slices.Contains(v.state.Truncated, t.part)), t.name)
	t.add(v)
	return nil
}

// addCount adds a count, unless it is unknown or a lower bound of 0. Either would look like an empty backlog.
func (v view) addCount(m Metric, n health.Count, labels ...string) {
	if !n.Unknown && (n.N > 0 || !n.AtLeast) {
		v.add(m, float64(n.N), labels...)
	}
}

func (v view) addCalls() {
	for _, c := range v.state.Consumers {
		v.addCount(UnknownCalls, v.state.Count(health.PartCalls, c.UnknownCalls.N), v.consumers.Of(c.Name))
	}
}

func (v view) addLetters() {
	for _, c := range v.state.Consumers {
		v.addCount(OpenLetters, v.state.Count(health.PartLetters, c.Dead), v.consumers.Of(c.Name))
	}
}

func (v view) addLosses() {
	for _, c := range v.state.Consumers {
		v.add(Losses, float64(c.UndecidedLosses), v.consumers.Of(c.Name))
		for _, gap := range c.Deleted.Gaps {
			v.add(DeletedRecords, float64(gap.Left()), v.consumers.Of(c.Name), gap.Topic)
		}
	}
}

func (v view) addMessages() {
	for _, c := range v.state.Consumers {
		name, stored := v.consumers.Of(c.Name), &c.Stored
		v.add(StoredMessages, float64(stored.Ready), name, string(inboxstore.StateReady))
		v.add(StoredMessages, float64(stored.Taken), name, string(inboxstore.StateTaken))
		v.add(StoredMessages, float64(stored.Delayed), name, string(inboxstore.StateDelayed))
		// The label "blocked" is part of the released metrics. It covers two states: behind an earlier message
		// of the key, and parked as a dead letter.
		v.addCount(StoredMessages, health.Count{N: stored.Behind + stored.Parked, AtLeast: c.StoredAtLeast}, name, "blocked")
		// Timers have their own metric, because users read the sum of StoredMessages as the backlog.
		v.add(ScheduledTimers, float64(stored.Scheduled), name)
		v.add(ReadyAge, stored.OldestReady.Seconds(), name)
		// No index finds the oldest message that waits behind its key. If all messages wait so, the age is
		// unknown. StoredAge is then left out, and BacklogTruncated shows that the table's series are incomplete.
		if stored.Behind > 0 && stored.Behind == stored.Total() {
			v.add(BacklogTruncated, 1, messagesTable)
			continue
		}
		v.add(StoredAge, stored.Oldest.Seconds(), name)
	}
}

func (v view) addEvents() {
	o := &v.state.Outbox
	for state, events := range map[outboxstore.State]health.Events{
		outboxstore.StatePending: o.Pending, outboxstore.StateWaiting: o.Failing, outboxstore.StateQuarantined: o.Quarantined,
	} {
		if events.Count.AtLeast && events.Count.N == 0 { // as in addCount
			continue
		}
		var age time.Duration
		if !events.Oldest.IsZero() {
			age = max(v.state.At.Sub(events.Oldest), 0)
		}
		v.add(Events, float64(events.Count.N), string(state))
		v.add(EventAge, age.Seconds(), string(state))
	}
}

// addConcerns adds a series for each problem that needs a person, and returns the errors of the unreadable
// parts. It adds the series even then, because an unreadable part must not hide the concerns of the others.
func (v view) addConcerns() error {
	for _, c := range health.Judge(v.state) {
		if c.Severity == health.NeedsPerson {
			v.add(Concerns, 1, string(c.Kind), v.subjectOf(&c))
		}
	}
	if v.state.Knows(health.PartActivity) {
		v.addPresence()
	}
	var errs []error
	for _, unread := range v.state.Unread {
		errs = append(errs, unread.Err)
	}
	return errors.Join(errs...)
}

func (v view) subjectOf(c *health.Concern) string {
	if c.IsOfServer() {
		return "database"
	}
	if c.Consumer == "" {
		return "outbox"
	}
	return v.consumers.Of(c.Consumer)
}

// addPresence adds whether each consumer runs, and its backlog in the broker. It adds no series for a
// consumer that need not run, or for a broker that no process counts.
func (v view) addPresence() {
	for _, c := range v.state.Consumers {
		if c.Running || c.IsDown() {
			v.add(ConsumerUp, flag(c.Running), v.consumers.Of(c.Name))
		}
		v.addCount(BrokerLag, v.state.InBroker(c), v.consumers.Of(c.Name))
	}
}
