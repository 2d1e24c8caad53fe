package health

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/tables/dlqstore"
)

// This file arranges the concerns for people. The console's overview and semel status show the same list.

// A rejection is an outage in which a dependency refuses the consumer's credentials. The first refusals make
// dead letters, and only then does the circuit breaker open and the outage begin. So a letter still belongs
// to a rejection if it failed at most rejectionWindow before that start.
const rejectionWindow = 15 * time.Minute

// Section is a part of the list of problems.
type Section int

// The sections, in their order.
const (
	SectionPerson     Section = iota // a person must act
	SectionUnknown                   // a part of the state could not be read
	SectionHalted                    // the consumer is paused or not running
	SectionHeld                      // messages wait for the circuit breakers of accounts
	SectionRecovering                // the rest
)

// Problem is a concern or, for dead letters, one of their causes.
type Problem struct {
	Concern
	Section Section

	// Cause is set if the problem is one group of dead letters.
	Cause *dlqstore.Group

	// Continues is set if the previous problem has the same section and subject.
	Continues bool

	of *Summary // nil without a consumer
}

// Problems returns the concerns by section. A section has the problems of one subject together, at the place
// of the most urgent one. A subject is a consumer, the outbox or the server.
func (o *Overview) Problems() []Problem {
	var all []Problem
	for _, c := range o.Concerns {
		all = append(all, o.problemsOf(c)...)
	}
	slices.SortStableFunc(all, func(a, b Problem) int { return Compare(&a.Concern, &b.Concern) })
	all = mergeRejections(all)
	slices.SortStableFunc(all, func(a, b Problem) int { return cmp.Compare(a.Section, b.Section) })
	return bySubject(all)
}

// problemsOf returns one problem for a concern, except that dead letters are shown by their listed causes.
func (o *Overview) problemsOf(c Concern) []Problem {
	p := Problem{Concern: c}
	if i := slices.IndexFunc(o.Summaries, func(s *Summary) bool { return s.Name == c.Consumer }); i >= 0 {
		p.of = o.Summaries[i]
	}
	switch {
	case c.Severity == NeedsPerson:
	case c.Severity == Unknown:
		p.Section = SectionUnknown
	case c.Halted, c.Kind == Paused, c.Kind == GoingBack && p.of.Halt() != "":
		p.Section = SectionHalted
	case len(c.AccountBacklogs.List) > 0:
		p.Section = SectionHeld
	default:
		p.Section = SectionRecovering
	}
	var causes []Problem
	if c.Kind == DeadLetters {
		for _, g := range o.causesOf(p.of.Consumer) {
			if g.Reason != dlq.CallUnknown || p.of.UnknownCalls.N == 0 { // otherwise [UnknownCalls] covers it
				causes = append(causes, p.of.ProblemOf(&g))
			}
		}
	}
	if len(causes) == 0 {
		return []Problem{p}
	}
	if len(causes) == 1 && causes[0].Count.N == c.Count.N && !p.of.IsStillRejected(causes[0].Cause) {
		causes[0].Title = c.Title
	}
	return causes
}

// ProblemOf returns the problem for one group of the consumer's dead letters.
func (c *Summary) ProblemOf(g *dlqstore.Group) Problem {
	p := Problem{Cause: g, of: c, Concern: Concern{
		Kind: DeadLetters, Severity: NeedsPerson, Consumer: c.Name, Count: Count{N: g.Count}, Unit: "dead", Since: g.First, Growing: IsGrowing(g),
		Title: Sentence{c.quoted(), " has ", display.Count(g.Count, "open dead letter"), " in group ", g.ID},
	}}
	if len(g.SampleErrors) > 0 {
		p.Error = fmt.Sprintf("%.1000s", g.SampleErrors[0])
	}
	if c.IsStillRejected(g) {
		// This problem also stands for the outage. Its first letters may come from an earlier rejection.
		p.Title = append(p.Title, ", and ", Value(dependency(c.Outage())), " is still rejecting its credentials")
		p.situation = stillRejected
		if c.predatesRejection(g.First) {
			p.Since = c.Outage().BeganAt
		}
	}
	return p
}

// DiedOfRejection reports whether a group's letters died of rejected credentials.
func DiedOfRejection(g *dlqstore.Group) bool {
	return (g.Reason == dlq.Permanent || g.Reason == dlq.Exhausted) && len(g.SampleErrors) > 0 && IsRejection(fmt.Sprintf("%.400s", g.SampleErrors[0]))
}

// IsStillRejected reports whether a group's latest letter died of the rejection that holds the consumer up
// now. A letter does not name the dependency that refused it, so this compares their times.
func (c *Summary) IsStillRejected(g *dlqstore.Group) bool {
	return DiedOfRejection(g) && c.Rejected() && !c.predatesRejection(g.Last)
}

// predatesRejection reports whether a failure is too old to belong to the consumer's current rejection. The
// caller must have checked that the consumer has one.
func (c *Summary) predatesRejection(failed time.Time) bool {
	return c.Outage().BeganAt.Sub(failed) > rejectionWindow
}

// mergeRejections avoids listing one problem twice. When a dependency rejects a consumer's credentials, the
// consumer may have a concern for that outage, and another for the dead letters that the rejection has caused.
// Only the letters stay. They take the higher of both places, because a few old letters alone would rank a
// lasting outage too low.
func mergeRejections(all []Problem) []Problem {
	for outage := len(all) - 1; outage >= 0; outage-- {
		p := all[outage]
		// An outage with several accounts stays, because no other problem names them all.
		if p.Kind != Rejected || len(p.AccountBacklogs.List) > 1 {
			continue
		}
		letters := slices.IndexFunc(all, func(o Problem) bool { return o.of == p.of && o.Cause != nil && p.of.IsStillRejected(o.Cause) })
		if letters >= 0 {
			higher, lower := min(outage, letters), max(outage, letters)
			all[higher] = all[letters]
			all = slices.Delete(all, lower, lower+1)
		}
	}
	return all
}

// bySubject gathers the problems of each section and subject at the place of the first of them.
func bySubject(all []Problem) []Problem {
	var gathered []Problem
	for len(all) > 0 {
		var own, others []Problem
		for _, p := range all {
			if p.Section == all[0].Section && p.of == all[0].of && p.IsOfServer() == all[0].IsOfServer() {
				p.Continues = len(own) > 0
				own = append(own, p)
			} else {
				others = append(others, p)
			}
		}
		// An operator can unblock a single key with one decision. Many blocked keys need a fix for the cause of
		// their dead letters, so that cause moves to the front.
		if i := slices.IndexFunc(own, func(p Problem) bool { return p.Cause != nil }); i > 0 && own[0].isEffectOfDeaths() {
			own[0].Continues, own[i].Continues = true, false
			own = slices.Concat(own[i:i+1], own[:i], own[i+1:])
		}
		gathered, all = append(gathered, own...), others
	}
	return gathered
}

// isEffectOfDeaths reports whether the problem is several blocked keys, of which the worst waits behind a
// dead letter.
func (p *Problem) isEffectOfDeaths() bool {
	return p.Kind == BlockedKeys && p.of.Blocked.Holding > 1 && p.of.Blocked.Worst[0].DeadLetterID != 0
}
