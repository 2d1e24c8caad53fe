package health

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/history"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/internal/tables/lostcommits"
)

// This file describes each concern. [Judge] decides which ones exist, and [Concern.Advice] says what to do.

func lost(c *Consumer, b *lostcommits.Summary) Concern {
	found := Concern{Consumer: c.Name, Since: b.Since, Count: Count{N: b.Left}, Unit: "to read again", unitText: "to reprocess", Loss: b}
	switch b.State {
	case lostcommits.Paused:
		found.Kind = LostCommits
		found.Title = Sentence{c.quoted(), " is paused: the database lost the committed writes of up to ", display.Count(b.Left, "Kafka record")}
	case lostcommits.TopicInDoubt:
		found.Kind, found.Unit, found.unitText = LostCommits, "in doubt", ""
		found.Title = Sentence{c.quoted(), " is paused: a topic's ID changed"}
		found.Detail = Sentence{"these records may not have been consumed: ", Value(b.Place())}
		found.situation = topicInDoubt
	case lostcommits.GoingBack:
		found.Kind = GoingBack
		found.Title = Sentence{c.quoted(), " is reprocessing up to ", display.Count(b.Left, "Kafka record"), " whose writes are missing from the database"}
		if c.Operator.Paused() {
			found.Title = Sentence{c.quoted(), " is paused by an operator; once resumed, it will reprocess up to ", display.Count(b.Left, "Kafka record")}
			found.situation = pausedByOperator
		} else if c.IsDown() {
			found.Title = Sentence{c.quoted(), " is not running; once started, it will reprocess up to ", display.Count(b.Left, "Kafka record")}
			found.situation = noProcess
		}
	case lostcommits.Deleted:
		found.Kind, found.Unit, found.unitText = Deleted, "lost at most", ""
		found.Title = Sentence{"Kafka has deleted up to ", display.Count(b.Left, "record"), " before ", c.quoted(), " read them: ", Value(b.Place())}
	case lostcommits.Resend:
		found.Kind, found.Count, found.Unit, found.unitText = Resend, Count{N: 1}, "span to resend", "time range to resend"
		found.Title = Sentence{c.quoted(), " lost the messages from ", b.Since, " to ", b.Until, ", and their source cannot be rewound"}
	}
	return found
}

// heldUp returns a concern whose count is the whole backlog of a consumer. The caller adds its sentences.
func (s *State) heldUp(kind Kind, c *Consumer, since time.Time) Concern {
	return Concern{Kind: kind, Consumer: c.Name, Since: since, Count: s.Backlog(c), Unit: "waiting", Growing: true}
}

func (s *State) stoppedByLoss(c *Consumer, p *history.Pause) Concern {
	found := s.heldUp(LostCommits, c, p.BeganAt)
	found.Title = Sentence{c.quoted(), " is paused: the database lost transactions that it had committed"}
	return found
}

func (s *State) stopped(c *Consumer) Concern {
	found := s.heldUp(Stopped, c, c.RanUntil)
	found.Title, found.Detail = Sentence{c.quoted(), " is not running"}, Sentence{"its backlog is unknown"}
	// Webhooks and timers are still stored, so only the broker's part of the last count is worth showing.
	if n := c.Stored.Total() - c.Stored.Parked; n > 0 {
		found.Detail = append(found.Detail, "; stored now: ", Count{N: n, AtLeast: c.StoredAtLeast})
	}
	if c.Sample.HasBroker {
		found.Detail = append(found.Detail, "; last count in its broker: ", c.Sample.InBroker, " at ", c.Sample.At)
	}
	return found
}

func (s *State) paused(c *Consumer) Concern {
	found := s.heldUp(Paused, c, c.Operator.Since)
	found.Title = Sentence{c.quoted(), " was paused by ", Value(cmp.Or(c.Operator.By, "an operator"))}
	if c.Operator.Reason != "" {
		found.Detail = Sentence{"reason: ", Value(c.Operator.Reason)}
	}
	return found
}

func (s *State) stalled(c *Consumer, p *history.Pause) Concern {
	found := s.heldUp(Stalled, c, p.BeganAt)
	found.Title, found.Error = Sentence{c.quoted(), " is paused: its messages are not making progress"}, p.Error
	return found
}

func (s *State) tooOld(c *Consumer, p *history.Pause) Concern {
	found := s.heldUp(TooOld, c, p.BeganAt)
	found.Title = Sentence{c.quoted(), " is paused: it received many messages older than its deduplication records"}
	return found
}

func (s *State) rejected(c *Consumer, p *history.Pause) Concern {
	found := s.heldUp(Rejected, c, p.BeganAt)
	found.Title, found.Error = Sentence{Value(dependency(p)), " is rejecting the credentials of ", c.quoted()}, p.Error
	// If messages wait in the backlog of this dependency, the concern counts only the messages in the
	// backlogs whose breaker is open. Those backlogs are the first result of splitBacklogs.
	if c.AccountBacklogs.Of(p) != nil {
		found.AccountBacklogs, _ = c.splitBacklogs()
		found.Count = found.AccountBacklogs.Messages()
		if len(found.AccountBacklogs.List) > 1 {
			found.Detail = Sentence{"its messages are waiting for ", found.AccountBacklogs.names()}
		}
	}
	return found
}

// waiting describes the outage p. If its messages wait in a backlog, the concern names the backlogs whose breaker
// is open, and counts only their messages.
func (s *State) waiting(c *Consumer, p *history.Pause, since time.Time) Concern {
	found := s.heldUp(Outage, c, since)
	found.Title, found.Error = Sentence{c.quoted(), " is waiting for ", Value(dependency(p))}, p.Error
	if p.Cause == history.PauseBroker {
		found.situation = brokerDown
	}
	if c.AccountBacklogs.Of(p) == nil {
		return found
	}
	found.AccountBacklogs, _ = c.splitBacklogs()
	found.Count = found.AccountBacklogs.Messages()
	found.Title = Sentence{c.quoted(), " has messages waiting for ", found.AccountBacklogs.names(), ", which is unavailable"}
	found.situation = accountDown
	if len(found.AccountBacklogs.List) > 1 {
		found.Title = Sentence{c.quoted(), " has messages waiting for ", found.AccountBacklogs.names(), ", which are unavailable"}
		found.situation = accountsDown
	}
	return c.nameSole(found, found.AccountBacklogs.List)
}

func dependency(p *history.Pause) string { return cmp.Or(p.Dependency, "the database") }

func (s *State) noWorker(c *Consumer, since time.Time) Concern {
	found := Concern{
		Kind: NoWorker, Consumer: c.Name, Since: since, Count: Count{N: c.Stored.Ready, AtLeast: c.StoredAtLeast}, Unit: "ready", Growing: true,
		Title: Sentence{"stored messages of ", c.quoted(), " are waiting for a worker"},
	}
	if s.HasNoWorker(c) {
		found.Detail, found.situation = Sentence{"none of its workers is reporting"}, noProcess
	}
	if c.IsRetired() {
		found.Title = Sentence{c.quoted(), " is retired, but still has due timers or stored messages"}
		found.Detail, found.situation = nil, retired
	}
	return found
}

func lagging(c *Consumer, inBroker Count) Concern {
	return Concern{
		Kind: Lagging, Consumer: c.Name, Count: inBroker, Unit: "waiting", Growing: true,
		Title: Sentence{c.quoted(), " is lagging: the broker holds ", inBroker.Of("message"), " for it"},
	}
}

// BlockedKeys describes the blocked keys of a consumer, whose Blocked.Behind must not be 0.
func (s *State) BlockedKeys(c *Consumer) Concern {
	worst, behind := c.Blocked.Worst[0], Count{N: c.Blocked.Behind, AtLeast: c.Blocked.IsPartial()}
	found := Concern{
		Kind: BlockedKeys, Consumer: c.Name, Since: s.At.Add(-worst.For), Count: behind, Unit: "held up", unitText: "blocked", number: worst.Seq,
		Title: Sentence{"key ", Name(worst.Key), " of ", c.quoted(), " is blocking ", behind.Of("message")},
	}
	if c.Blocked.Holding > 1 {
		found.Title = Sentence{c.Blocked.Holding, " keys of ", c.quoted(), " are blocking ", behind.Of("message")}
		found.Detail = Sentence{"key ", Name(worst.Key), " is blocking the most"}
	}
	if worst.DeadLetterID != 0 {
		found.situation, found.number = behindLetter, worst.DeadLetterID
		if c.DeadOfCalls > 0 {
			found.situation = behindCall
		}
	}
	return found
}

func failing(c *Consumer, since time.Time) Concern {
	found := Concern{
		Kind: Failing, Consumer: c.Name, Since: since, Count: c.Failures.Messages, Unit: "failing", Growing: true,
		Error: cmp.Or(c.LastError, c.Failures.Error),
		Title: Sentence{"messages of ", c.quoted(), " keep failing"},
	}
	if found.Count.N == 0 { // no failed message is stored, for example while the first retries run in memory
		found.Count, found.situation = Count{Unknown: true}, notStored
	}
	return found
}

func failingAll(c *Consumer) Concern {
	found := failing(c, c.Failures.Since)
	found.Title, found.situation = Sentence{"all messages of ", c.quoted(), " are failing"}, allFailing
	return found
}

func panicking(c *Consumer) Concern {
	found := failing(c, c.Failures.Since)
	found.Title, found.Error = Sentence{"the handler of ", c.quoted(), " is panicking, and no message is succeeding"}, c.Failures.PanicError
	return found
}

func retrying(c *Consumer) Concern {
	return Concern{
		Kind: Failing, Consumer: c.Name, Since: c.Failures.Since, Count: c.Failures.Messages, Unit: "waiting", Error: c.Failures.Error, situation: stillRetrying,
		Title: Sentence{c.quoted(), " is retrying ", c.Failures.Messages.Of("failed message")},
	}
}

func storm(c *Consumer, perMinute int64, since time.Time) Concern {
	return Concern{
		Kind: Duplicates, Consumer: c.Name, Since: since, Count: Count{N: perMinute}, Unit: "a minute", unitText: "per minute",
		Title: Sentence{c.quoted(), " is receiving ", perMinute, " duplicates per minute; they are skipped"},
	}
}

func (s *State) deadLetters(c *Consumer, n int64) Concern {
	found := Concern{
		Kind: DeadLetters, Consumer: c.Name, Count: s.Count(PartLetters, n), Unit: "dead",
		Title: Sentence{c.quoted(), " has ", display.Count(n, "open dead letter")},
	}
	for _, g := range s.causesOf(c) {
		// The concern of unknownCalls covers these letters.
		if g.Reason == dlq.CallUnknown && c.UnknownCalls.N > 0 {
			continue
		}
		found.Since, found.Growing = earliest(found.Since, g.First), found.Growing || IsGrowing(&g)
		if found.Error == "" && len(g.SampleErrors) > 0 {
			found.Error = fmt.Sprintf("%.1000s", g.SampleErrors[0])
		}
	}
	return found
}

// IsGrowing reports whether a group has got a new dead letter in the last minute.
func IsGrowing(g *dlqstore.Group) bool { return g.PerMinute > 0 }

// HasRate reports whether a group's rate is worth showing. A single dead letter already counts as up to
// one a minute, which would suggest that more will follow.
func HasRate(g *dlqstore.Group) bool { return g.PerMinute > 1 }

func (s *State) causesOf(c *Consumer) []dlqstore.Group {
	var own []dlqstore.Group
	for _, g := range s.Causes.List {
		if NameOf(g.Consumer, g.ConsumerID) == c.Name {
			own = append(own, g)
		}
	}
	return own
}

func (s *State) unknownCalls(c *Consumer) Concern {
	found := Concern{
		Kind: UnknownCalls, Consumer: c.Name, Count: c.UnknownCalls, Unit: c.UnknownCalls.unit("call"),
		Title: Sentence{c.quoted(), " has ", c.UnknownCalls.Of("call"), " with an unknown outcome"},
	}
	for _, g := range s.causesOf(c) {
		if g.Reason == dlq.CallUnknown {
			found.Since = earliest(found.Since, g.First)
		}
	}
	return found
}

func ofEvents(kind Kind, n Count, since time.Time) Concern {
	return Concern{Kind: kind, Since: since, Count: n, Unit: n.unit("event"), Growing: kind != Quarantine}
}

func quarantine(o *Outbox) Concern {
	found := ofEvents(Quarantine, o.Quarantined.Count, o.Quarantined.Since)
	found.Title, found.Error = Sentence{"the relay has given up on ", found.Count.Of("event")}, o.Quarantined.Error
	return found
}

func failingEvents(o *Outbox) Concern {
	found := ofEvents(FailingEvents, o.Failing.Count, o.Failing.Since)
	found.Title, found.Error = Sentence{"the relay is failing to publish ", found.Count.Of("event")}, o.Failing.Error
	return found
}

// stoppedEvents describes the aggregate types that relays have stopped because too many of their events have
// failed. Each pause names one type, and several relays may have stopped the same type. pauses must not be
// empty.
func stoppedEvents(pauses []history.Pause) Concern {
	found := Concern{Kind: StoppedEvents, Error: pauses[0].Error, Growing: true}
	var types []string
	for _, p := range pauses {
		types, found.Since = append(types, p.Dependency), earliest(found.Since, p.BeganAt)
	}
	slices.Sort(types)
	types = slices.Compact(types)
	found.Count = Count{N: int64(len(types))}
	found.Unit = found.Count.unit("aggregate type")
	found.Title = Sentence{"the relay has stopped publishing new events of ", Value(display.Names(types))}
	return found
}

// wrongDestination takes a pause for each stopped relay. Its error names both destinations.
func wrongDestination(pauses []history.Pause) Concern {
	found := Concern{Kind: WrongDestination, Count: Count{N: int64(len(pauses))}, Error: pauses[0].Error}
	var relays []string
	for _, p := range pauses {
		relays, found.Since = append(relays, p.Process), earliest(found.Since, p.BeganAt)
	}
	slices.Sort(relays)
	found.Unit = found.Count.unit("relay")
	found.Title = Sentence{"the outbox has another destination, so ", found.Unit, " ", Value(display.Names(slices.Compact(relays))), " stopped publishing"}
	return found
}

func noRelay(o *Outbox, since time.Time) Concern {
	found := ofEvents(NoRelay, o.Unpublished(), since)
	found.Title = Sentence{"no Semel relay is running to publish ", found.Count.Of("event")}
	return found
}

// noBroker counts all unpublished events. Those that have failed are also the concern [FailingEvents], so the
// summary says how the two counts are related.
func noBroker(o *Outbox, p *history.Pause, since time.Time) Concern {
	found := ofEvents(NoBroker, o.Unpublished(), since)
	found.Title, found.Error = Sentence{"the relay cannot publish to its broker"}, p.Error
	found.Detail = Sentence{"the whole backlog is ", found.Count.Of("event")}
	if o.Failing.Count.N > 0 {
		found.Detail = append(found.Detail, " (", o.Failing.Count, " failing, ", o.Pending.Count, " pending)")
	}
	return found
}

// topologyConflict is [noBroker] for a broker that refuses the declarations of a relay's publisher.
func topologyConflict(o *Outbox, p *history.Pause) Concern {
	found := noBroker(o, p, p.BeganAt)
	found.situation = conflicting
	return found
}

// lateEvents counts only the free events: those that have not failed, and wait behind no failing or
// quarantined event.
func lateEvents(o *Outbox) Concern {
	found := ofEvents(LateEvents, o.Free.Count, o.Free.Oldest)
	found.Title = Sentence{"a relay is running, but is behind on ", found.Count.Of("event")}
	return found
}

func unreadable(u *Unread) Concern {
	found := Concern{
		Kind: Unreadable, Count: Count{Unknown: true}, Error: u.Err.Error(), Unread: u,
		Title: Sentence{"the ", u.Part, " cannot be read, so a problem may go undetected"},
	}
	if u.IsForbidden() {
		found.situation = forbidden
	}
	return found
}

// IsForbidden reports whether the role lacks a privilege.
func (u *Unread) IsForbidden() bool { return sqlstate.Is(u.Err, sqlstate.Forbidden) }

func (c *Consumer) quoted() Name { return Name(c.Name) }
