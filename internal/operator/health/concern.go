package health

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/semel-go/semel/internal/tables/lostcommits"
)

// This file defines a concern: one unusual thing that an operator should know, such as a consumer that has
// stopped. [Judge] finds the concerns, and the package comment says when each kind needs a person.

// Kind says what is wrong. Its text is a label of metrics and a value in JSON, so it never changes.
type Kind string

// The kinds that concern one consumer. In their comments, "it" is always that consumer.
//
// A loss means that the database no longer has commits whose messages were acknowledged, as after a
// failover or a restore. A stored message is one that waits in the inbox's table. A parked message is a
// dead letter that still holds up the later messages of its key.
const (
	LostCommits  Kind = "lost_commits"  // it has paused after a loss, and waits for a decision
	Resend       Kind = "resend"        // it has lost messages that their source must send again
	GoingBack    Kind = "going_back"    // it reads Kafka records again, because their commits were lost
	Deleted      Kind = "deleted"       // Kafka has deleted records before it read them
	BlockedKeys  Kind = "blocked_keys"  // later messages wait behind a failing or parked one
	DeadLetters  Kind = "dead_letters"  // it has open dead letters
	UnknownCalls Kind = "unknown_calls" // it has calls to other services with an unknown outcome
	Failing      Kind = "failing"       // its messages fail and are tried again
	NoWorker     Kind = "no_worker"     // its stored messages are ready, and no worker takes them
	Lagging      Kind = "lagging"       // it runs, and falls behind its broker
	Stopped      Kind = "stopped"       // it ran, and no longer does
	Paused       Kind = "paused"        // an operator has paused it
	Outage       Kind = "outage"        // it waits for the database, its broker or a dependency
	Rejected     Kind = "rejected"      // a dependency rejects its credentials
	Stalled      Kind = "stalled"       // it has paused, because its transactions do not complete
	TooOld       Kind = "too_old"       // it has paused, because it receives messages older than its retention
	Duplicates   Kind = "duplicates"    // it receives a storm of duplicates
	Untyped      Kind = "untyped"       // it skips messages because they have no type
	NoEffect     Kind = "no_effect"     // all its messages end without an effect
	Refused      Kind = "refused"       // one of its endpoints refuses all webhooks
	Unwatched    Kind = "unwatched"     // it would not notice lost commits
	DiskFull     Kind = "disk_full"     // its messages fail on a full disk of the database
	Unscheduled  Kind = "unscheduled"   // it cannot set the timer of its schedule
	Unordered    Kind = "unordered"     // it needs order, but messages have no keys or the source can reorder them

	Held          Kind = "held"           // its stored messages wait for an open circuit breaker or a rate limit
	SharedBreaker Kind = "shared_breaker" // its accounts at a provider share one breaker, because MaxBreakers is reached
	SourceRefused Kind = "source_refused" // a service runs without its source, which has refused its start
)

// The kinds without a consumer.
const (
	NoRelay       Kind = "no_relay"       // events wait, and no relay runs
	NoBroker      Kind = "no_broker"      // a relay cannot publish to its broker
	FailingEvents Kind = "failing_events" // events fail and are tried again
	StoppedEvents Kind = "stopped_events" // failed events have reached MaxBlocked, so a relay has stopped their aggregate type
	LateEvents    Kind = "late_events"    // events wait without a known reason
	Quarantine    Kind = "quarantine"     // a relay has given up on events
	OldSnapshot   Kind = "old_snapshot"   // a snapshot has kept vacuum from removing rows for hours
	Wraparound    Kind = "wraparound"     // the server runs out of transaction ids
	Unreadable    Kind = "unreadable"     // a part of the state cannot be read

	WrongDestination Kind = "wrong_destination" // a relay has stopped, because the outbox has another destination
)

// Severity says whether a person must act. Its text never changes, like that of a [Kind].
type Severity string

// The severities.
const (
	// NeedsPerson means that a person must act.
	NeedsPerson Severity = "needs_person"

	// Unknown is the severity of the kind [Unreadable]: the unread part may hide a problem that needs a
	// person.
	Unknown Severity = "unknown"

	// Recovering means that no person must act yet.
	Recovering Severity = "recovering"
)

// Severities returns all severities, the worst first.
func Severities() []Severity { return []Severity{NeedsPerson, Unknown, Recovering} }

// Concern is one thing that is unusual. Its texts contain names and errors from the application, so the
// caller must escape them for HTML or a terminal.
type Concern struct {
	Kind     Kind
	Severity Severity

	// Consumer is empty for the outbox, for the server, and for the kind [Unreadable].
	Consumer string

	// Since is zero if the start is unknown.
	Since time.Time

	// MayBeOlder is set if the concern may have begun before Since, because no earlier activity was read.
	MayBeOlder bool

	// Count is the size of the concern, and Unit says what it counts, as in "12 waiting". Unit is a value in
	// JSON, so it never changes. People read [Concern.UnitText].
	Count    Count
	Unit     string
	unitText string // empty if people read Unit too

	// Title says what is wrong. Detail continues it, and may be empty.
	Title, Detail Sentence

	// situation selects the row of [Concern.Advice]. number is the seq or the id that its command takes.
	situation situation
	number    int64

	// Error is the text of a typical error, or empty.
	Error string

	// Growing is set if the concern gets worse with time.
	Growing bool

	// Halted is set if the concern's messages cannot advance, because of [Consumer.Halt].
	Halted bool

	// Loss is set for [LostCommits], [Resend], [GoingBack] and [Deleted], if the losses could be read.
	Loss *lostcommits.Summary

	// AccountBacklogs is set if the concern is about stored messages that wait for breakers. It has one
	// [AccountBacklog] of messages for each breaker. For [Held], Since is the start of the longest current
	// wait, so the concern itself may be older.
	AccountBacklogs AccountBacklogs

	// InDoubt is the one of AccountBacklogs for which either the provider or its [Sole] message may be at
	// fault, or nil. Error is then the latest error of that backlog's breaker.
	InDoubt *AccountBacklog

	// Unread is set for the kind [Unreadable].
	Unread *Unread
}

// UnitText returns the text that people read after the count.
func (c *Concern) UnitText() string { return cmp.Or(c.unitText, c.Unit) }

// Summary returns the title and the detail as plain text.
func (c *Concern) Summary() string {
	if len(c.Detail) == 0 {
		return c.Title.String()
	}
	return Sentence{c.Title, "; ", c.Detail}.String()
}

// Action returns the advice as plain text.
func (c *Concern) Action() string { return c.Advice().String() }

// IsLoss reports whether effects of acknowledged messages are missing, and a person must act. A consumer that
// has paused because its Kafka topic has a new id also has the kind [LostCommits], but has lost no commit.
func (c *Concern) IsLoss() bool {
	return c.Kind == LostCommits && c.situation != topicInDoubt || c.Kind == Resend
}

// Compare orders concerns by urgency. Within a severity, lost commits come first. Blocked keys
// follow, because a single decision frees their messages. Then come growing and large concerns.
func Compare(a, b *Concern) int {
	return cmp.Or(
		cmp.Compare(slices.Index(Severities(), a.Severity), slices.Index(Severities(), b.Severity)),
		trueFirst(a.IsLoss(), b.IsLoss()),
		trueFirst(a.Kind == BlockedKeys, b.Kind == BlockedKeys),
		trueFirst(a.Growing, b.Growing),
		cmp.Compare(b.Count.N, a.Count.N),
	)
}

func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// Count is a number that may be unknown.
type Count struct {
	N int64

	// AtLeast is set if N is only a lower bound.
	AtLeast bool

	// Unknown is set if N has no meaning.
	Unknown bool
}

// atLeast returns n as a lower bound. "At least 0" says nothing, so that count is unknown.
func atLeast(n int64) Count { return Count{N: n, AtLeast: n > 0, Unknown: n == 0} }

// String returns a text such as "12", "at least 12" or "unknown".
func (c Count) String() string {
	switch {
	case c.Unknown:
		return "unknown"
	case c.AtLeast:
		return "at least " + strconv.FormatInt(c.N, 10)
	}
	return strconv.FormatInt(c.N, 10)
}

// Of returns the count with a regular noun, such as "at least 12 events".
func (c Count) Of(noun string) string { return c.String() + " " + c.unit(noun) }

func (c Count) unit(noun string) string {
	if c.N == 1 {
		return noun
	}
	return noun + "s"
}
