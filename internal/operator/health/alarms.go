package health

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/tables/activity"
)

// Some faults leave no stored message or dead letter, such as an endpoint that refuses every webhook. So
// processes record these conditions, and also their successes. A streak is a run of occurrences of one
// condition. This file decides which streaks are concerns, with the limits in thresholds.go.

// Alarm is the latest streak of one condition, over all processes of a consumer. Package
// activity records it, and most streaks are harmless.
type Alarm struct {
	activity.Condition

	// Detail is the text of the latest error, or empty.
	Detail string

	// The streak has Count occurrences from BeganAt to SeenAt. FirstAt is the start of the first streak.
	Count                    int64
	FirstAt, BeganAt, SeenAt time.Time

	// The latest successes lasted from SteadySince to SucceededAt, without an idle minute.
	// Both are zero if no success is on record.
	SteadySince, SucceededAt time.Time
}

func (r *reading) readAlarms(ctx context.Context, since time.Time) error {
	var name string
	var a Alarm
	var first, began, seen, steady, succeeded pgtype.Timestamptz
	targets := []any{
		&name, &a.Kind, &a.Subject, &a.Reason, &a.Detail, &a.Routine, &a.Count,
		pgscan.Time(&first), pgscan.Time(&began), pgscan.Time(&seen), pgscan.Time(&steady), pgscan.Time(&succeeded),
	}
	return pgscan.Each(ctx, r.db, targets, func() {
		a.FirstAt, a.BeganAt, a.SeenAt = msgrow.UTC(first), msgrow.UTC(began), msgrow.UTC(seen)
		a.SteadySince, a.SucceededAt = msgrow.UTC(steady), msgrow.UTC(succeeded)
		c := r.consumer(name)
		c.Alarms = append(c.Alarms, a)
	}, r.sql("alarms"), since, maxScanned)
}

// alarms adds a concern for each kind of condition that has a streak worth reporting. c.Alarms has the
// longest streaks first, so the longest such streak is the one reported. Package activity describes the kinds.
func (j *judge) alarms(c *Consumer) {
	reported := map[string]bool{}
	for i := range c.Alarms {
		a := &c.Alarms[i]
		if reported[a.Kind] || c.RetiredAt.After(a.SeenAt) {
			continue
		}
		switch {
		case a.Kind == activity.Untyped && !j.isMended(a):
			j.add(NeedsPerson, untyped(c, a))
		case a.Kind == activity.NoEffect && j.isSilence(a):
			j.add(NeedsPerson, noEffect(c, a))
		case a.Kind == activity.Refused && j.isSilence(a):
			j.add(NeedsPerson, refused(c, a))
		case a.Kind == activity.Unwatched && j.stands(a):
			j.add(personIf(j.hasLasted(a.BeganAt, unwatchedAfter)), unwatched(c, a))
		case a.Kind == activity.Unscheduled && j.stands(a):
			j.add(personIf(j.hasLasted(a.BeganAt, unwatchedAfter)), unscheduled(c, a))
		case a.Kind == activity.SourceRefused && j.stands(a):
			j.add(NeedsPerson, sourceRefused(c, a))
		case a.Kind == activity.DiskFull && !j.hasLasted(a.SeenAt, currentFor):
			j.add(NeedsPerson, diskFull(c, a))
		case a.Kind == activity.Unordered && a.Reason == activity.NoKey && j.lacksKeys(a):
			j.add(NeedsPerson, keyless(c, a))
		case a.Kind == activity.Unordered && a.Reason != activity.NoKey && j.stands(a):
			j.add(NeedsPerson, unordered(c, a))
		default:
			continue
		}
		reported[a.Kind] = true
	}
}

// isMended reports whether the consumer has had a success since the last occurrence, and the condition has
// not occurred for [currentFor].
func (s *State) isMended(a *Alarm) bool {
	return a.SucceededAt.After(a.SeenAt) && s.hasLasted(a.SeenAt, currentFor)
}

// stands reports whether a lasting condition still holds: a process has recorded it within [repeatedWithin],
// and there has been no success since its streak began.
func (s *State) stands(a *Alarm) bool {
	return a.BeganAt.After(a.SucceededAt) && !s.hasLasted(a.SeenAt, repeatedWithin)
}

// isSilence reports whether the consumer has had only this condition, and no success, for long enough to
// need a person. The package comment has the rules, under "Messages without an effect".
func (s *State) isSilence(a *Alarm) bool {
	if !a.BeganAt.After(a.SucceededAt) || !s.hasLasted(a.BeganAt, failingAfter) {
		return false
	}
	neverWorked := a.SucceededAt.IsZero()
	persists := a.SeenAt.Sub(a.BeganAt) >= silentSpan
	knownFor := a.BeganAt.Sub(a.FirstAt) // 0 if this is the condition's first streak

	// A routine reason is one that a healthy consumer may meet all day, such as a skipped type. Any other reason
	// needs only a few occurrences, if the consumer has never worked or if they keep coming. A single burst is
	// enough too, if it is large and the reason has not occurred before.
	if !a.Routine {
		return a.Count >= silentFew && (neverWorked || persists) || a.Count >= silentMany && knownFor == 0
	}

	// With a routine reason, a lull in the wanted messages looks like a fault. So a consumer that has worked
	// before is reported only if the reason is new, or if its successes had lasted for long without a lull.
	wasSteady := a.SucceededAt.Sub(a.SteadySince) >= steadyAfter
	return a.Count >= silentMany && (neverWorked || persists && (knownFor < newFor || wasSteady))
}

// lacksKeys reports whether the consumer's messages never had keys, or have stopped having them. For this
// alarm, a success is a message with a key.
func (s *State) lacksKeys(a *Alarm) bool {
	return a.Count >= activity.ManyKeyless && (a.SucceededAt.IsZero() || s.isSilence(a))
}

// ofAlarm returns a concern without its sentences, which counts the streak's occurrences. The noun names one
// occurrence.
func ofAlarm(kind Kind, c *Consumer, a *Alarm, noun string) Concern {
	n := Count{N: a.Count}
	return Concern{Kind: kind, Consumer: c.Name, Since: a.BeganAt, Count: n, Unit: n.unit(noun), Growing: true}
}

func untyped(c *Consumer, a *Alarm) Concern {
	found := ofAlarm(Untyped, c, a, "message")
	found.Title = Sentence{c.quoted(), " is skipping messages that have no type"}
	return found
}

func noEffect(c *Consumer, a *Alarm) Concern {
	found := ofAlarm(NoEffect, c, a, "message")
	found.Title, found.Error = Sentence{c.quoted(), " is receiving messages, but is skipping or dropping all of them"}, a.Reason
	if a.Subject != "" {
		found.Title = Sentence{c.quoted(), " is dropping every event from endpoint ", Value(a.Subject)}
		found.situation = ofEndpoint
	}
	return found
}

func refused(c *Consumer, a *Alarm) Concern {
	found := ofAlarm(Refused, c, a, "request")
	found.Title, found.Error = Sentence{c.quoted(), " is rejecting every request to endpoint ", Value(a.Subject)}, a.Reason
	return found
}

func diskFull(c *Consumer, a *Alarm) Concern {
	found := ofAlarm(DiskFull, c, a, "write")
	found.Title, found.Error = Sentence{c.quoted(), " cannot write: a database disk is full"}, a.Detail
	return found
}

func keyless(c *Consumer, a *Alarm) Concern {
	found := ofAlarm(Unordered, c, a, "message")
	found.Title = Sentence{c.quoted(), " is receiving only messages without a key, so Strict ordering has no effect"}
	found.situation = noKeys
	return found
}

func unordered(c *Consumer, a *Alarm) Concern {
	return Concern{
		Kind: Unordered, Consumer: c.Name, Since: a.BeganAt, Count: Count{N: 1}, Unit: "source", Error: a.Detail, Growing: true,
		Title: Sentence{c.quoted(), " may receive messages out of order (", Value(a.Subject), ")"},
	}
}

func unwatched(c *Consumer, a *Alarm) Concern {
	found := Concern{
		Kind: Unwatched, Consumer: c.Name, Since: a.BeganAt, Count: Count{N: 1}, Unit: "check", Error: a.Detail,
		Title: Sentence{c.quoted(), " cannot detect lost database commits"},
	}
	if a.Subject != "" {
		found.Title = append(found.Title, " (", Value(a.Subject), ")")
	}
	return found
}

func unscheduled(c *Consumer, a *Alarm) Concern {
	return Concern{
		Kind: Unscheduled, Consumer: c.Name, Since: a.BeganAt, Count: Count{N: 1}, Unit: "schedule", Error: a.Detail,
		Title: Sentence{c.quoted(), " cannot check the timer of its schedule, so its runs might not start"},
	}
}

func sourceRefused(c *Consumer, a *Alarm) Concern {
	return Concern{
		Kind: SourceRefused, Consumer: c.Name, Since: a.BeganAt, Count: Count{N: 1}, Unit: "source", Error: a.Detail,
		Title: Sentence{"a process of ", c.quoted(), " is not reading its source, because that has refused to start"},
	}
}

// standstillOf returns the consumer's current alarm of a standstill, or nil. A serial consumer handles one
// message at a time, so it stands still while that message waits for a retry.
func (s *State) standstillOf(c *Consumer) *Alarm {
	for i := range c.Alarms {
		if a := &c.Alarms[i]; a.Kind == activity.Standstill && !s.hasLasted(a.SeenAt, standstillFor) {
			return a
		}
	}
	return nil
}

func standstill(c *Consumer, a *Alarm) Concern {
	return Concern{
		Kind: Failing, Consumer: c.Name, Since: a.BeganAt, Count: Count{N: 1, AtLeast: true}, Unit: "failing", Error: a.Detail, Growing: true, situation: serial,
		Title: Sentence{c.quoted(), " is serial, and a failing message is blocking all later ones"},
	}
}
