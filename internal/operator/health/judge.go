package health

import (
	"slices"
	"time"

	"github.com/semel-go/semel/internal/tables/activity"
	"github.com/semel-go/semel/internal/tables/lostcommits"
)

// This file decides which concerns a [State] has, and whether each needs a person. It does no I/O.
// Each check that [Judge] calls is in the file of its subject, and thresholds.go has their limits.

// Judge returns the concerns of a state, in the order of [Compare]. A consumer has at most
// one concern of each kind, and so has the outbox. Only [Unreadable] repeats, for each part.
func Judge(s *State) []Concern {
	j := judge{State: s}
	for _, c := range s.Consumers {
		j.losses(c)
		j.leftovers(c)
		first := len(j.found)
		j.progress(c)
		j.nameFull(c, j.found[first:])
		nameHalt(c, j.found[first:])
		j.duplicates(c)
		j.alarms(c)
	}
	if s.CountErr(PartEvents) == nil {
		j.events(&s.Outbox)
	}
	j.vacuum(&s.Vacuum)
	for i := range s.Unread {
		j.add(Unknown, unreadable(&s.Unread[i]))
	}
	slices.SortStableFunc(j.found, func(a, b Concern) int { return Compare(&a, &b) })
	return j.found
}

// judge collects the concerns of a state. Methods of [State], such as [State.stopped], describe them.
type judge struct {
	*State
	found []Concern
}

func (j *judge) add(severity Severity, c Concern) {
	c.Severity = severity
	j.found = append(j.found, c)
}

func personIf(needed bool) Severity {
	if needed {
		return NeedsPerson
	}
	return Recovering
}

// hasLasted reports whether since is known, and at least d ago.
func (s *State) hasLasted(since time.Time, d time.Duration) bool {
	return !since.IsZero() && s.At.Sub(since) >= d
}

// losses reports the consumer's lost commits, and the records that Kafka has deleted before it read them.
func (j *judge) losses(c *Consumer) {
	for i, l := range c.Losses {
		j.add(personIf(l.State != lostcommits.GoingBack), lost(c, &c.Losses[i]))
	}
	if c.Deleted.Left > 0 {
		j.add(NeedsPerson, lost(c, &c.Deleted))
	}
	// A role may lack the privilege to read the losses. The outage that a loss causes then still reveals it.
	if p := c.Outage(); p != nil && p.Cause == activity.LostCommits && len(c.Losses) == 0 {
		j.add(NeedsPerson, j.stoppedByLoss(c, p))
	}
}

// leftovers finds the unknown calls and the dead letters, which only a person can end.
func (j *judge) leftovers(c *Consumer) {
	dead := c.Dead
	if c.UnknownCalls.N > 0 {
		j.add(NeedsPerson, j.unknownCalls(c))

		// The dead letters that wait for these calls need no concern of their own, because an operator's
		// decision on a call also replays its letter.
		dead -= c.DeadOfCalls
	}
	if dead > 0 {
		j.add(NeedsPerson, j.deadLetters(c, dead))
	}
}

// progress finds why the messages of a consumer wait. If the whole consumer is stopped, paused or in an
// outage, an old backlog is only the consequence. So progress then reports the reason, and skips the checks
// of the backlog.
func (j *judge) progress(c *Consumer) {
	isStopped := c.IsDown() && j.hasLasted(c.RanUntil, stoppedAfter)
	if isStopped {
		j.add(NeedsPerson, j.stopped(c))
	}
	isPaused := c.Operator.Paused() && !c.IsRetired()
	if isPaused {
		j.add(personIf(j.hasLasted(c.Operator.Since, forgottenAfter)), j.paused(c))
	}
	intakeWaits := j.outage(c)
	if isStopped || isPaused || intakeWaits {
		return
	}
	if c.Blocked.Behind > 0 {
		j.add(NeedsPerson, j.BlockedKeys(c))
	}
	j.accountBacklogs(c)
	j.sharedBreaker(c)
	j.failures(c)
	j.workers(c)
	j.lag(c)
}
