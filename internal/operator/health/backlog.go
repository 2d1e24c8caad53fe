package health

import (
	"slices"
	"time"

	"github.com/semel-go/semel/internal/operator/history"
)

// workers reports stored messages that have been ready for too long. The limit is shorter if no worker seems
// to run.
func (j *judge) workers(c *Consumer) {
	if c.Stored.OldestReady == 0 {
		return
	}
	since := j.At.Add(-c.Stored.OldestReady)
	limit := lateAfter
	if j.HasNoWorker(c) {
		limit = stoppedAfter
	}
	// After a pause or an outage, the workers need time for the messages that it held up.
	if j.hasLasted(latest(since, c.resumedAt()), limit) {
		j.add(NeedsPerson, j.noWorker(c, since))
	}
}

// lag reports a consumer that falls behind its broker. It finds the broker's backlog of lagAfter ago, and
// subtracts the messages that the consumer has settled since. The consumer lags if lagAtLeast remain, and
// the current backlog is no smaller than the earlier one.
//
// A count from before the end of a pause or an outage is not compared. So the consumer then gets the whole
// of lagAfter to begin catching up.
func (j *judge) lag(c *Consumer) {
	now := j.InBroker(c)
	var settled int64
	for _, m := range slices.Backward(c.Minutes) {
		settled += m.Handled + m.Duplicates + m.Dead
		if m.InBroker < 0 || !j.hasLasted(m.At, lagAfter) { // InBroker is -1 if that minute has no count
			continue
		}
		isComparable := !now.Unknown && !j.hasLasted(m.At, lagAfter+currentFor) && m.At.After(c.resumedAt())
		if isComparable && m.InBroker-settled >= lagAtLeast && now.N >= m.InBroker {
			j.add(NeedsPerson, lagging(c, now))
		}
		return
	}
}

// InBroker counts the messages of a consumer in its broker. Only a running process counts them.
func (s *State) InBroker(c *Consumer) Count {
	if !c.Running || !c.Sample.HasBroker || s.hasLasted(c.Sample.At, currentFor) {
		return Count{Unknown: true}
	}
	return Count{N: c.Sample.InBroker}
}

// HasNoWorker reports whether the recorded activity shows no worker of the consumer. It is false shortly
// after a process has stopped, as in a deploy, and if the activity could not be read.
func (s *State) HasNoWorker(c *Consumer) bool {
	isBetweenProcesses := c.IsDown() && !s.hasLasted(c.RanUntil, stoppedAfter)
	return !c.Running && !isBetweenProcesses && s.Knows(PartActivity)
}

// Backlog counts the messages of a consumer in the inbox and the broker. Parked messages count
// as dead. Only a running process counts the broker; see [Consumer.Sample] for its last count.
func (s *State) Backlog(c *Consumer) Count {
	stored := c.Stored.Total() - c.Stored.Parked
	switch {
	case !s.Knows(PartMessages) || c.IsDown():
		return Count{Unknown: true}
	case !c.Running && (!c.OnDemand || c.Sample.HasBroker), !s.Knows(PartActivity):
		// The consumer may have a broker, but no process is known to count it. OnDemand means that a process
		// uses the inbox without Run or Work. Such a consumer is taken to have no broker, unless one was counted.
		return atLeast(stored)
	case c.Sample.HasBroker && s.hasLasted(c.Sample.At, currentFor), c.lacksBroker():
		// The count of the broker is out of date, or the consumer cannot read from its broker.
		return atLeast(stored)
	}
	// The broker is counted once a minute, and its backlog only grows while intake is paused.
	// A count from before the pause is no lower bound, because its messages may have been handled.
	// A consumer that has started during the pause may have a broker that it has never counted.
	if since := c.intakePausedSince(); !since.IsZero() && (c.Sample.HasBroker || c.Running) {
		if !c.Sample.HasBroker || c.Sample.At.Before(since) {
			return atLeast(stored)
		}
		return atLeast(stored + c.Sample.InBroker)
	}
	return Count{N: stored + c.Sample.InBroker, AtLeast: c.StoredAtLeast}
}

// intakePausedSince returns the start of the operator's pause or of an outage that stops all messages, or zero.
func (c *Consumer) intakePausedSince() time.Time {
	if c.Operator.Paused() {
		return c.Operator.Since
	}
	if p := c.Outage(); p != nil && stopsIntake(p) {
		return p.BeganAt
	}
	return time.Time{}
}

func (c *Consumer) lacksBroker() bool {
	return slices.ContainsFunc(c.Outages, func(p history.Pause) bool { return p.Cause == history.PauseBroker && p.EndedAt.IsZero() })
}
