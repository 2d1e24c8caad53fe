package health

import (
	"cmp"
	"regexp"
	"slices"
	"time"

	"github.com/semel-go/semel/internal/operator/history"
	"github.com/semel-go/semel/internal/tables/activity"
)

// An outage here is a [history.Pause]: a time in which a process waited, for example for the database or for a
// dependency. It is open until it ends.

// rejection matches the HTTP status of rejected credentials in an error, or the text of breaker.ErrRefused. The
// database has only the text of an error, so no type or code can be checked.
var rejection = regexp.MustCompile(`(?i)\b(401 Unauthorized|403 Forbidden|status( code)?:? 40[13]|credentials refused)\b`)

// IsRejection reports whether the text of an error says that credentials were rejected.
func IsRejection(text string) bool { return rejection.MatchString(text) }

// outage judges the outage of a consumer's processes, and reports whether it stops all messages.
func (j *judge) outage(c *Consumer) bool {
	p := c.Outage()
	switch {
	case p == nil:
		return false
	case p.Cause == activity.LostCommits: // [judge.losses] reports it
	case p.Cause == history.PauseStalled:
		j.add(NeedsPerson, j.stalled(c, p))
	case p.Cause == history.PauseTooOld:
		j.add(NeedsPerson, j.tooOld(c, p))
	case IsRejection(p.Error):
		j.add(NeedsPerson, j.rejected(c, p))
	default:
		since := outageStart(c.Outages, p)
		j.add(personIf(j.hasLasted(since, outageAfter)), j.waiting(c, p, since))
	}
	return stopsIntake(p)
}

// stopsIntake reports whether an outage stops all messages of its consumer. The outage of one dependency
// stops only the messages that need it.
func stopsIntake(p *history.Pause) bool {
	return p.Cause != history.PauseDependency && p.Cause != history.PauseBroker // stored messages need no broker
}

// Outage returns the gravest open outage of the consumer's processes, or nil. Among equals it
// returns the oldest. It ignores the operator's pause.
func (c *Consumer) Outage() *history.Pause {
	p := gravest(c.Outages)
	if c.AccountBacklogs.Of(p) == nil {
		return p
	}
	// One account may be unavailable for days, which must not hide an outage of the whole consumer.
	wider := slices.DeleteFunc(slices.Clone(c.Outages), func(p history.Pause) bool { return p.Cause == history.PauseDependency })
	return cmp.Or(gravest(wider), p)
}

// Outage returns the open outage of a relay that cannot publish to its broker, or nil.
func (o *Outbox) Outage() *history.Pause { return gravest(o.Outages) }

// WaitsAsAWhole reports whether the consumer has an outage that may hold up more than one [AccountBacklog].
// It is false if the messages of that outage wait in their own backlog, because the other messages then
// continue.
func (c *Consumer) WaitsAsAWhole() bool {
	p := c.Outage()
	return p != nil && c.AccountBacklogs.Of(p) == nil
}

// gravest returns the open outage with the highest [gravity], the oldest among equals, or nil.
func gravest(outages []history.Pause) *history.Pause {
	var worst *history.Pause
	for i := range outages {
		p := &outages[i]
		if !p.EndedAt.IsZero() || gravity(p) == 0 {
			continue
		}
		if worst == nil || gravity(p) > gravity(worst) || gravity(p) == gravity(worst) && p.BeganAt.Before(worst.BeganAt) {
			worst = p
		}
	}
	return worst
}

// gravity ranks the outages that need a person at once above those that may end. It is 0 for other causes.
func gravity(p *history.Pause) int {
	switch p.Cause {
	case activity.LostCommits:
		return 4
	case history.PauseStalled, history.PauseTooOld:
		return 3
	case history.PauseDatabase, history.PauseGate, history.PauseDependency, history.PauseBroker:
		if IsRejection(p.Error) {
			return 2
		}
		return 1
	}
	return 0
}

// outageStart returns the start of an open outage. It includes the earlier outages with the same cause and
// dependency, across gaps of up to outageGap. Otherwise a breaker that opens and closes in turn, or a process
// that restarts, would keep the outage too young to need a person.
func outageStart(outages []history.Pause, open *history.Pause) time.Time {
	newestFirst := slices.SortedFunc(slices.Values(outages), func(a, b history.Pause) int { return b.BeganAt.Compare(a.BeganAt) })
	start := open.BeganAt
	for _, p := range newestFirst {
		isSame := p.Cause == open.Cause && p.Dependency == open.Dependency
		if isSame && (p.EndedAt.IsZero() || start.Sub(p.EndedAt) <= outageGap) {
			start = earliest(start, p.BeganAt)
		}
	}
	return start
}

// resumedAt returns the end of the last pause or outage of the whole consumer, or zero.
func (c *Consumer) resumedAt() time.Time {
	at := c.Operator.ResumedAt
	for _, p := range c.Outages {
		if p.Cause != history.PauseDependency {
			at = latest(at, p.EndedAt)
		}
	}
	return at
}
