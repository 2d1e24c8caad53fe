package health

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/history"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/internal/tables/lostcommits"
)

// This file describes each concern for a terminal. judge.go decides which ones exist.
// Several concerns name a [Line]: the stored messages that wait for one circuit breaker.

func lost(c *Consumer, l *lostcommits.Summary) Concern {
	found := Concern{Consumer: c.Name, Since: l.Since, Count: Count{N: l.Left}, Unit: "to read again", Loss: l}
	switch l.State {
	case lostcommits.Paused:
		found.Kind = LostCommits
		found.Summary = fmt.Sprintf("%s is paused: the database lost the committed writes of up to %s", c.quoted(), display.Count(l.Left, "Kafka record"))
		found.Action = recoverAction
	case lostcommits.TopicInDoubt:
		found.Kind, found.Unit = LostCommits, "in doubt"
		found.Summary = fmt.Sprintf("%s is paused: a topic's ID changed, so these records may not have been consumed: %s", c.quoted(), l.Place())
		found.Action = "if the topic was recreated, run semel recover -topic NAME -yes; if it has kept its records, run semel recover -topic NAME -accept"
	case lostcommits.GoingBack:
		found.Kind = GoingBack
		found.Summary = fmt.Sprintf("%s is reprocessing up to %s whose writes are missing from the database", c.quoted(), display.Count(l.Left, "Kafka record"))
		found.Action = "keep the consumer running; semel recover shows its progress"
		if c.Operator.Paused() {
			found.Summary = fmt.Sprintf("%s is paused by an operator; once resumed, it will reprocess up to %s", c.quoted(), display.Count(l.Left, "Kafka record"))
			found.Action = resumeAction
		}
	case lostcommits.Deleted:
		found.Kind, found.Unit = Deleted, "lost at most"
		found.Summary = fmt.Sprintf("Kafka has deleted up to %s before %s read them: %s", display.Count(l.Left, "record"), c.quoted(), l.Place())
		found.Action = "resend the records that semel recover lists, then run semel recover -accept -consumer NAME"
	case lostcommits.Resend:
		found.Kind, found.Count, found.Unit = Resend, Count{N: 1}, "span to resend"
		found.Summary = fmt.Sprintf("%s lost the messages from %s to %s, and their source cannot be rewound", c.quoted(), utc(l.Since), utc(l.Until))
		found.Action = "resend the messages from that time range, then run semel recover -accept -consumer NAME"
	}
	return found
}

const (
	recoverAction = "review the output of semel recover, then add -yes to reprocess the records"
	resumeAction  = "once the reason no longer applies, run semel consumer resume NAME"
)

func utc(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// heldUp returns a concern whose count is the whole backlog of a consumer. The caller adds its sentences.
func (s *State) heldUp(kind Kind, c *Consumer, since time.Time) Concern {
	return Concern{Kind: kind, Consumer: c.Name, Since: since, Count: s.Backlog(c), Unit: "waiting", Growing: true}
}

func (s *State) stoppedByLoss(c *Consumer, p *history.Pause) Concern {
	found := s.heldUp(LostCommits, c, p.BeganAt)
	found.Summary, found.Action = c.quoted()+" is paused: the database lost transactions that it had committed", recoverAction
	return found
}

func (s *State) stopped(c *Consumer) Concern {
	found := s.heldUp(Stopped, c, c.RanUntil)
	found.Summary = c.quoted() + " is not running, and its backlog is unknown"
	if !c.Sample.At.IsZero() {
		found.Summary += fmt.Sprintf("; last known backlog: %d at %s", c.Sample.Backlog, utc(c.Sample.At))
		if !c.Sample.HasBroker {
			found.Summary += " (only stored messages)"
		}
	}
	found.Action = "start it under this name; if it was removed, or now runs with ActivityOff, run semel consumer retire NAME"
	return found
}

func (s *State) paused(c *Consumer) Concern {
	found := s.heldUp(Paused, c, c.Operator.Since)
	found.Summary = fmt.Sprintf("%s was paused by %s", c.quoted(), cmp.Or(c.Operator.By, "an operator"))
	if c.Operator.Reason != "" {
		found.Summary += ": " + c.Operator.Reason
	}
	found.Action = resumeAction
	return found
}

func (s *State) stalled(c *Consumer, p *history.Pause) Concern {
	found := s.heldUp(Stalled, c, p.BeganAt)
	found.Summary, found.Error = c.quoted()+" is paused: its messages are not making progress", p.Error
	found.Action = "check its log: the database is reachable, but transactions are not completing"
	return found
}

func (s *State) tooOld(c *Consumer, p *history.Pause) Concern {
	found := s.heldUp(TooOld, c, p.BeganAt)
	found.Summary = c.quoted() + " is paused: it received many messages older than its deduplication records"
	found.Action = "check whether its position in the broker was reset; restore the position, then restart the consumer"
	return found
}

func (s *State) rejected(c *Consumer, p *history.Pause) Concern {
	found := s.heldUp(Rejected, c, p.BeganAt)
	found.Summary, found.Error = fmt.Sprintf("%s is rejecting the credentials of %s", dependency(p), c.quoted()), p.Error
	found.Action = "give the consumer valid credentials; the waiting messages then continue"
	// If messages wait in the line of this dependency, the concern counts only the messages in the lines whose
	// breaker is open. Those lines are the first result of splitLines.
	if c.Lines.Of(p) != nil {
		found.Lines, _ = c.splitLines()
		found.Count = found.Lines.Messages()
		if len(found.Lines.List) > 1 {
			found.Summary += "; its messages are waiting for " + found.Lines.names()
		}
	}
	return found
}

// waiting describes the outage p. If its messages wait in a line, the concern names the lines whose breaker
// is open, and counts only their messages.
func (s *State) waiting(c *Consumer, p *history.Pause, since time.Time) Concern {
	found := s.heldUp(Outage, c, since)
	found.Summary, found.Error = fmt.Sprintf("%s is waiting for %s", c.quoted(), dependency(p)), p.Error
	found.Action = "check " + dependency(p) + "; the consumer resumes automatically, and the outage does not count as an attempt"
	if p.Cause == history.PauseBroker {
		found.Action = "read the error: a topic or queue may be mistyped or missing, or the broker may be down; the outage does not count as an attempt"
	}
	if c.Lines.Of(p) == nil {
		return found
	}
	found.Lines, _ = c.splitLines()
	found.Count = found.Lines.Messages()
	found.Summary = fmt.Sprintf("%s has messages waiting for %s, which is unavailable", c.quoted(), found.Lines.names())
	found.Action = "check that dependency; the messages resume automatically, and waiting does not count as an attempt"
	if len(found.Lines.List) > 1 {
		found.Summary = fmt.Sprintf("%s has messages waiting for %s, which are unavailable", c.quoted(), found.Lines.names())
		found.Action = "check those dependencies, which semel inbox accounts lists; waiting does not count as an attempt"
	}
	return c.nameSole(found, found.Lines.List)
}

func dependency(p *history.Pause) string { return cmp.Or(p.Dependency, "the database") }

func (s *State) noWorker(c *Consumer, since time.Time) Concern {
	found := Concern{
		Kind: NoWorker, Consumer: c.Name, Since: since, Count: Count{N: c.Stored.Ready, AtLeast: c.StoredAtLeast}, Unit: "ready", Growing: true,
		Summary: "stored messages of " + c.quoted() + " are waiting for a worker",
		Action:  "add workers or processes, or find out why the handler is slow; semel inbox status shows the progress",
	}
	if s.HasNoWorker(c) {
		found.Action = "start a process that calls Run or Work; semel inbox status shows the progress"
	}
	if c.IsRetired() {
		found.Summary = c.quoted() + " is retired, but still has due timers or stored messages"
		found.Action = "if it was renamed, restore this name; if its work is not needed, run semel inbox remove -all -timers -consumer NAME"
	}
	return found
}

func lagging(c *Consumer, inBroker Count) Concern {
	return Concern{
		Kind: Lagging, Consumer: c.Name, Count: inBroker, Unit: "waiting", Growing: true,
		Summary: c.quoted() + " is lagging: the broker holds " + inBroker.of("message") + " for it",
		Action:  "add workers or processes, or find out why the handler is slow",
	}
}

func (s *State) blockedKeys(c *Consumer) Concern {
	worst, behind := c.Blocked.Worst[0], Count{N: c.Blocked.Behind, AtLeast: c.Blocked.IsPartial()}
	found := Concern{
		Kind: BlockedKeys, Consumer: c.Name, Since: s.At.Add(-worst.For), Count: behind, Unit: "held up",
		Summary: fmt.Sprintf("key %.255q of %s is blocking %s", worst.Key, c.quoted(), behind.of("message")),
		Action:  fmt.Sprintf("read the error with semel inbox show -seq %d and fix the cause, then use semel inbox run-now", worst.Seq),
	}
	if c.Blocked.Holding > 1 {
		found.Summary = fmt.Sprintf("%d keys of %s are blocking %s; key %.255q is blocking the most", c.Blocked.Holding, c.quoted(), behind.of("message"), worst.Key)
	}
	if worst.DeadLetterID != 0 {
		found.Action = fmt.Sprintf("read the error with semel dlq show %d, then replay or discard that dead letter", worst.DeadLetterID)
		if c.DeadOfCalls > 0 {
			found.Action += "; if its reason is call_unknown, first use semel calls resolve"
		}
	}
	return found
}

func failing(c *Consumer, since time.Time) Concern {
	found := Concern{
		Kind: Failing, Consumer: c.Name, Since: since, Count: c.Failures.Messages, Unit: "failing", Growing: true,
		Error:   cmp.Or(c.LastError, c.Failures.Error),
		Summary: "messages of " + c.quoted() + " keep failing",
		Action:  "read the errors in semel inbox list; fix the cause or roll the deploy back, then use semel inbox run-now",
	}
	if found.Count.N == 0 { // no failed message is stored, for example while the first retries run in memory
		found.Count, found.Action = Count{Unknown: true}, "fix the cause or roll the deploy back; the consumer's log has all errors"
	}
	return found
}

func panicking(c *Consumer) Concern {
	found := failing(c, c.Failures.Since)
	found.Summary, found.Error = "the handler of "+c.quoted()+" is panicking, and no message is succeeding", c.Failures.PanicError
	return found
}

func retrying(c *Consumer) Concern {
	return Concern{
		Kind: Failing, Consumer: c.Name, Since: c.Failures.Since, Count: c.Failures.Messages, Unit: "waiting", Error: c.Failures.Error,
		Summary: c.quoted() + " is retrying " + c.Failures.Messages.of("failed message"),
		Action:  "wait for the next attempt; semel inbox list shows the errors",
	}
}

func storm(c *Consumer, perMinute int64, since time.Time) Concern {
	return Concern{
		Kind: Duplicates, Consumer: c.Name, Since: since, Count: Count{N: perMinute}, Unit: "a minute",
		Summary: fmt.Sprintf("%s is receiving %d duplicates per minute; they are skipped", c.quoted(), perMinute),
		Action:  "if these duplicates are unexpected, find out why the producer is sending them",
	}
}

const deadLettersAction = "read the causes in semel dlq groups and fix them, then use semel dlq replay or semel dlq discard"

func (s *State) deadLetters(c *Consumer, n int64) Concern {
	found := Concern{
		Kind: DeadLetters, Consumer: c.Name, Count: s.Count(PartLetters, n), Unit: "dead",
		Summary: c.quoted() + " has " + display.Count(n, "open dead letter"),
		Action:  deadLettersAction,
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
		Summary: c.quoted() + " has " + c.UnknownCalls.of("call") + " with an unknown outcome",
		Action:  "look up each idempotency key from semel calls list at the provider, then run semel calls resolve",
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
	found.Summary, found.Error = "the relay has given up on "+found.Count.of("event"), o.Quarantined.Error
	found.Action = "read the errors in semel outbox list -quarantined, then use semel outbox retry or semel outbox discard"
	return found
}

func failingEvents(o *Outbox) Concern {
	found := ofEvents(FailingEvents, o.Failing.Count, o.Failing.Since)
	found.Summary, found.Error = "the relay is failing to publish "+found.Count.of("event"), o.Failing.Error
	found.Action = "read the errors in semel outbox list -state waiting and fix the cause; the relay keeps trying"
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
	found.Summary = "the relay has stopped publishing new events of " + display.Names(types)
	found.Action = "fix the cause of their failed events, then retry or discard those; or raise the relay's MaxBlocked (-max-blocked)"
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
	found.Summary = "the outbox has another destination, so " + found.Unit + " " + display.Names(slices.Compact(relays)) + " stopped publishing"
	found.Action = "correct the relay's destination, or remove the relay; if its destination is the right one, allow it with semel outbox move, and the relay resumes"
	return found
}

func noRelay(o *Outbox, since time.Time) Concern {
	found := ofEvents(NoRelay, o.Unpublished(), since)
	found.Summary = "no Semel relay is running to publish " + found.Count.of("event")
	found.Action = "start a relay; if Debezium publishes this outbox, do not start one, and mark its events as published"
	return found
}

// noBroker counts all unpublished events. Those that have failed are also the concern [FailingEvents], so the
// summary says how the two counts are related.
func noBroker(o *Outbox, p *history.Pause, since time.Time) Concern {
	found := ofEvents(NoBroker, o.Unpublished(), since)
	found.Summary, found.Error = "the relay cannot publish to its broker; the whole backlog is "+found.Count.of("event"), p.Error
	if o.Failing.Count.N > 0 {
		found.Summary += fmt.Sprintf(" (%s failing, %s pending)", o.Failing.Count, o.Pending.Count)
	}
	found.Action = "read the error: a topic, exchange or queue may be mistyped, missing or full, or the broker may be down; " +
		"after the fix, the relay publishes the pending events in order"
	return found
}

// lateEvents counts only the free events: those that have not failed, and wait behind no failing or
// quarantined event.
func lateEvents(o *Outbox) Concern {
	found := ofEvents(LateEvents, o.Free.Count, o.Free.Oldest)
	found.Summary = "a relay is running, but is behind on " + found.Count.of("event")
	found.Action = "read the relay's log, and look for shards without an owner in semel outbox status"
	return found
}

func unreadable(u *Unread) Concern {
	found := Concern{
		Kind: Unreadable, Count: Count{Unknown: true}, Error: u.Err.Error(), Unread: u,
		Summary: fmt.Sprintf("the %s cannot be read, so a problem may go undetected", u.Part),
		Action:  "check that the database is reachable, and that no transaction is locking its tables",
	}
	if u.IsForbidden() {
		found.Action = "give this role the operator's privileges from semel migrate grants"
	}
	return found
}

// IsForbidden reports whether the role lacks a privilege.
func (u *Unread) IsForbidden() bool { return sqlstate.Is(u.Err, sqlstate.Forbidden) }

// quoted is the consumer's name for a sentence. Without quotes, a name such as "usage" would read as one of its words.
func (c *Consumer) quoted() string { return strconv.Quote(c.Name) }
