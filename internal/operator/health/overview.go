package health

import (
	"slices"

	"github.com/semel-go/semel/internal/tables/lostcommits"
)

// Overview is a state with its concerns, as the console's first page and semel status show it.
type Overview struct {
	*State

	// Concerns is the result of [Judge].
	Concerns []Concern

	// Summaries has the order of [State.Consumers].
	Summaries []*Summary
}

// Summary is the row of one consumer in an overview.
type Summary struct {
	*Consumer

	// Waiting counts its messages in the inbox and the broker: see [State.Backlog]. Handled counts the
	// messages that it handles in a minute: see [State.Handled].
	Waiting, Handled Count

	// OpenLetters counts its open dead letters.
	OpenLetters Count

	concerns      []Concern // the concerns of this consumer
	hasNoWorker   bool      // the result of [State.HasNoWorker]
	lacksActivity bool      // set if the records of activity could not be read
}

// Summarize judges a state, and sums up each of its consumers.
func Summarize(s *State) *Overview {
	o := &Overview{State: s, Concerns: Judge(s)}
	for _, c := range s.Consumers {
		summary := &Summary{
			Consumer: c, Waiting: s.Backlog(c), Handled: s.Handled(c), OpenLetters: s.Count(PartLetters, c.Dead),
			hasNoWorker: s.HasNoWorker(c), lacksActivity: !s.Knows(PartActivity),
		}
		for _, found := range o.Concerns {
			if found.Consumer == c.Name {
				summary.concerns = append(summary.concerns, found)
			}
		}
		o.Summaries = append(o.Summaries, summary)
	}
	return o
}

// AllFailing returns the concern of a consumer whose messages all fail, or nil. It needs no person yet, because
// short faults are common. But a view must show it in place of a headline that says that all is well.
func (o *Overview) AllFailing() *Concern { return allFailingOf(o.Concerns) }

func allFailingOf(concerns []Concern) *Concern {
	if i := slices.IndexFunc(concerns, func(c Concern) bool { return c.situation == allFailing }); i >= 0 {
		return &concerns[i]
	}
	return nil
}

// Condition says in a few words what the consumer is doing, such as "running" or "not running".
// It may contain the name of a dependency.
func (c *Summary) Condition() string {
	text, _, _ := c.condition()
	return text
}

// ConditionValue is the condition as a value in JSON, such as "runs". Scripts compare it, so it never changes.
func (c *Summary) ConditionValue() string {
	_, value, _ := c.condition()
	return value
}

// IsSelfPaused reports whether the consumer's condition is a pause that it has begun by itself, for example
// after lost commits. An operator's resume does not end such a pause.
func (c *Summary) IsSelfPaused() bool {
	_, _, selfPaused := c.condition()
	return selfPaused
}

// condition returns the text for people and the value for JSON. If several cases apply, the first wins.
func (c *Summary) condition() (text, value string, selfPaused bool) {
	switch {
	case c.IsRetired() && c.Handled.N == 0: // an operator has retired it, and it has not run since
		return "retired", "retired", false
	case c.IsDown():
		return "not running", "does not run", false
	case c.Stopped(): // it is not known to be down, but no worker is recorded
		return "possibly not running", "may not run", false
	case len(c.Losses) == 1 && c.Losses[0].State == lostcommits.TopicInDoubt:
		return "paused: topic ID changed", "paused: a topic has a new id", true
	case c.has(LostCommits):
		return "paused: database commits lost", "paused: commits are lost", true
	case len(c.Losses) > 0:
		return "database commits lost", "has lost commits", false
	case c.Operator.Paused():
		return "paused by an operator", "paused by an operator", false
	case c.Rejected() && c.WaitsAsAWhole(): // "as a whole": the outage may hold up more than one backlog
		return "paused: credentials rejected", "paused: credentials rejected", true
	case c.has(Stalled), c.has(TooOld):
		return "paused", "paused", true
	case c.WaitsAsAWhole():
		return "waiting for " + dependency(c.Outage()), "waits for " + dependency(c.Outage()), false
	case c.has(DiskFull):
		return "a disk is full", "a disk is full", false
	case c.needsPerson(Failing):
		return "messages keep failing", "messages keep failing", false
	case c.has(Refused):
		return "rejecting webhooks", "refuses webhooks", false
	case c.has(Untyped), c.has(NoEffect):
		return "messages have no effect", "messages have no effect", false
	case c.lacksActivity:
		return "unknown", "unknown", false
	case allFailingOf(c.concerns) != nil:
		return "all messages failing", "runs, some messages fail", false
	case c.isActive() && c.has(Failing):
		return "running, some messages failing", "runs, some messages fail", false
	case c.isActive() && len(c.AccountBacklogs.List) > 0:
		return "running, some messages waiting", "runs, some messages wait", false
	case c.isActive():
		return "running", "runs", false
	case c.OnDemand:
		return "idle", "idle", false
	}
	return "not reporting", "does not report", false
}

// Stopped reports whether the consumer's stored messages have no worker. That is so if the consumer is down:
// it ran before, is not retired, and does not run now. Otherwise it is not enough that the activity shows no
// worker (hasNoWorker). The consumer must also be retired, or have ready messages that have waited too long,
// which is the concern NoWorker.
func (c *Summary) Stopped() bool {
	return c.IsDown() || c.hasNoWorker && (c.IsRetired() || c.has(NoWorker))
}

// Rejected reports whether a dependency rejects the consumer's credentials.
func (c *Summary) Rejected() bool { return c.has(Rejected) }

func (c *Summary) isActive() bool { return c.Running || c.Handled.N > 0 }

func (c *Summary) has(kind Kind) bool {
	return slices.ContainsFunc(c.concerns, func(found Concern) bool { return found.Kind == kind })
}

func (c *Summary) needsPerson(kind Kind) bool {
	return slices.ContainsFunc(c.concerns, func(found Concern) bool { return found.Kind == kind && found.Severity == NeedsPerson })
}

// Concern returns the consumer's first concern of a kind.
func (c *Summary) Concern(kind Kind) (Concern, bool) {
	if i := slices.IndexFunc(c.concerns, func(found Concern) bool { return found.Kind == kind }); i >= 0 {
		return c.concerns[i], true
	}
	return Concern{}, false
}
