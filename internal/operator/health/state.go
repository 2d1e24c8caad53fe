package health

import (
	"slices"
	"time"

	"github.com/semel-go/semel/internal/operator/history"
	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/tables/blockedkeys"
	"github.com/semel-go/semel/internal/tables/consumerpause"
	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/tables/lostcommits"
)

// State describes an installation at one moment.
type State struct {
	// At is the database's time. It is the local time if the database does not answer.
	At time.Time

	// Consumers is sorted by name.
	Consumers []*Consumer

	// Causes holds the most urgent groups of open dead letters.
	Causes dlqstore.Groups

	Outbox Outbox

	// Vacuum says how far the server's vacuum is behind. It belongs to [PartActivity], because its query
	// uses the rows of activity to estimate how long a session has held its snapshot.
	Vacuum Vacuum

	// Unread lists the parts whose fields are incomplete.
	Unread []Unread

	// Truncated lists the parts in which counting stopped at a limit, so that their counts are lower bounds.
	Truncated []Part

	// OutagesCut is set if there may be more open outages than were read.
	OutagesCut bool
}

// Part is a part of the state that is read on its own. Its text is a noun for a sentence.
type Part string

// The parts.
const (
	PartConsumers Part = "consumers"
	PartLetters   Part = "dead letters"
	PartCalls     Part = "calls"
	PartLosses    Part = "records of lost database commits"
	PartActivity  Part = "activity data"
	PartEvents    Part = "events"
	PartMessages  Part = "stored messages"
)

// Unread is a part that could not be read.
type Unread struct {
	Part Part
	Err  error

	// HasCounts is set if the counts of the part were read, and only their details are missing.
	HasCounts bool
}

// Err returns the error of the first of the parts that could not be read, or nil.
func (s *State) Err(parts ...Part) error {
	for _, u := range s.Unread {
		if slices.Contains(parts, u.Part) {
			return u.Err
		}
	}
	return nil
}

// Knows reports whether a part was read.
func (s *State) Knows(part Part) bool { return s.Err(part) == nil }

// CountErr is like [State.Err], but returns nil if the part's counts were read and only its details are
// missing.
func (s *State) CountErr(part Part) error {
	for _, u := range s.Unread {
		if u.Part == part && !u.HasCounts {
			return u.Err
		}
	}
	return nil
}

// Count wraps n, a number that was read with the part. The result is a lower bound if the part is truncated,
// and unknown if its counts could not be read.
func (s *State) Count(part Part, n int64) Count {
	switch {
	case s.CountErr(part) != nil:
		return Count{Unknown: true}
	case slices.Contains(s.Truncated, part):
		return atLeast(n)
	}
	return Count{N: n}
}

// Consumer is the state of one consumer, over all its processes.
type Consumer struct {
	// Name is the consumer's name. If none is registered, it is made from the id, such as "consumer 42".
	Name string

	// Running is set if a process is in [inbox.Inbox.Run] or [inbox.Inbox.Work]. RanUntil is the last sign
	// of life of such a process, or zero.
	Running  bool
	RanUntil time.Time

	// OnDemand is set if a process without Run and Work has reported. Its silence is no failure.
	OnDemand bool

	// RetiredAt is when an operator last retired the consumer, or zero. See [Consumer.IsRetired].
	RetiredAt time.Time

	// Operator says whether an operator has paused the consumer, and when the last pause ended.
	Operator consumerpause.State

	// Outages holds the times in which its processes waited, for example for the database or a dependency.
	// They are open or have ended recently. The list also has the waits during an operator's pause, but
	// [Consumer.Outage] ignores those.
	Outages []history.Pause

	// Alarms holds the conditions that its processes have met recently, the most frequent first.
	Alarms []Alarm

	// Minutes holds the recent counts, oldest first. It omits minutes without a report.
	Minutes []history.Figure

	// Sample is the last count of its backlog. A count that includes the broker is preferred.
	Sample Sample

	// Stored counts its messages in the inbox's table, by state.
	Stored inboxstore.ConsumerStatus

	// StoredAtLeast is set if the counts of Stored have reached the limit, and so are lower bounds.
	StoredAtLeast bool

	// Scheduled counts its timers that are not due. They are no backlog.
	Scheduled Count

	// LastError is that of the latest failed attempt. It is read only while nearly all attempts fail.
	LastError string

	// Repaired reports that, after that attempt, a message succeeded that had failed a minute or more before. The
	// counts of each minute cannot show such a repair until a later minute has successes.
	Repaired bool

	// These say why its stored messages wait: for a retry, behind a failing or dead message of their key, or
	// for a circuit breaker.
	Failures        Failures
	Blocked         blockedkeys.Keys
	AccountBacklogs AccountBacklogs

	// Dead counts the open dead letters, and DeadOfCalls those of them that wait for a call's outcome.
	Dead, DeadOfCalls int64

	// UnknownCalls counts its calls to providers whose outcome is unknown.
	UnknownCalls Count

	// Losses sums up the open losses of commits. UndecidedLosses counts those that wait for a decision.
	Losses          []lostcommits.Summary
	UndecidedLosses int64

	// Deleted sums up the records that Kafka has deleted unread, until an operator accepts their loss.
	Deleted lostcommits.Summary
}

// IsRetired reports whether an operator has retired the consumer, and it has not run since.
func (c *Consumer) IsRetired() bool { return c.RetiredAt.After(c.RanUntil) }

// IsDown reports whether the consumer ran, is not retired, and does not run now.
func (c *Consumer) IsDown() bool { return !c.Running && !c.RanUntil.IsZero() && !c.IsRetired() }

// Sample is a count of a consumer's backlog by one of its processes.
type Sample struct {
	// At is zero if there is no sample.
	At time.Time

	// Backlog counts the messages in the inbox and the broker.
	Backlog int64

	// InBroker is the broker's part of Backlog. HasBroker is false if the broker was not counted.
	InBroker  int64
	HasBroker bool
}

// Failures describes the stored messages of a consumer that wait for another attempt. From it,
// [judge.failures] decides whether retries are doing their job, or an operator must act. It
// distinguishes three kinds of messages:
//
//   - A message with exactly one failed attempt is no sign of trouble, unless it is a replay. It
//     was stored without further quick attempts, usually because its handler asked for a delay.
//   - A failing message has several failed attempts, or is a replay that has failed.
//   - A postponed message has an error, but has used no attempt. It waits for a dependency, or for
//     a process that knows its type.
//
// For example, three messages with 1, 5 and 0 attempts give Messages 3, Once 1 and Attempts 5.
type Failures struct {
	// Messages counts the messages of all three kinds.
	Messages Count

	// Once counts the messages with exactly one failed attempt. Attempts is the sum of the failed
	// attempts of the failing messages.
	Once     int64
	Attempts int64

	// Since is the earliest first failure of a failing message or, if there is none, of a message that
	// Once counts. RepeatedSince considers only the messages that have failed [repeatedAttempts] times, or
	// again after [repeatedAfter], which one short fault does not explain. Each is zero without such a
	// message.
	Since, RepeatedSince time.Time

	// Last is the latest failure of a failing message, or zero.
	Last time.Time

	// PostponedSince is the time at which the oldest postponed message was stored, or zero.
	PostponedSince time.Time

	// Message is the id of an example for the operator, and Error its last error. It is the message that
	// has been in trouble longest, preferring those that Once does not count.
	Message, Error string

	// Panics counts up to 100 messages whose handler has panicked. A message counts only if the consumer
	// has had no success since that message first failed. PanicError is the error of one of them.
	Panics     int64
	PanicError string
}

// Outbox is the state of the unpublished events and their relays.
type Outbox struct {
	// Status has the events by aggregate type, and the relays by name. It is nil if [PartEvents] is unread.
	Status *outboxstore.Status

	// Relays counts the live relays.
	Relays int

	// Pending counts the events without a failure. Free counts those of them that wait behind
	// no failing or quarantined event.
	Pending, Free Events

	// Failing counts the events that wait for another attempt, and Quarantined those that the relays have
	// stopped retrying.
	Failing, Quarantined Events

	// Outages holds the outages of relays that are open or have ended recently.
	Outages []history.Pause
}

// Events describes the events of one state.
type Events struct {
	Count Count

	// Oldest is the earliest time at which one was written.
	Oldest time.Time

	// Since is the earliest time at which one entered the state, and Error is that event's last error.
	Since time.Time
	Error string
}

// Unpublished counts the events that wait, without those in quarantine.
func (o *Outbox) Unpublished() Count {
	return Count{N: o.Pending.Count.N + o.Failing.Count.N, AtLeast: o.Pending.Count.AtLeast || o.Failing.Count.AtLeast}
}

// earliest returns the earliest time that is not zero, or zero.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

func latest(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
