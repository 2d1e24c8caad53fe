package history

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// History is the result of [Store.Find]. Its strings are the application's text: escape
// them for a page or a terminal.
type History struct {
	Messages []Message // oldest first; at most 100, plus at most 300 timers that follow from them and 100 mismatches
	Events   []Event   // oldest first; at most 100, plus at most 100 that have failed or were discarded
	Requests []Request // oldest first, at most 100

	// MoreEvents is set if Events omits some matches.
	MoreEvents bool

	// AggregateTypes has the types of the aggregates whose id is the search text. With several, the history mixes
	// unrelated events, such as those of order 42 and customer 42. [Store.Search] can choose one.
	AggregateTypes []string

	// Limits has a sentence for each part that was cut or could not be searched.
	Limits []string
}

// IsEmpty reports whether the search has found nothing.
func (s *History) IsEmpty() bool { return len(s.Messages)+len(s.Events)+len(s.Requests) == 0 }

// ExtraRuns returns the runs of schedules that operators have started: see [Message.ExtraRun].
func (s *History) ExtraRuns() (runs []*Message) {
	for i := range s.Messages {
		run := &s.Messages[i]
		if run.ID != "" && slices.ContainsFunc(s.Messages, func(timer Message) bool { return timer.ExtraRun == run.ID }) {
			runs = append(runs, run)
		}
	}
	return runs
}

// Message is the history of one message at one consumer.
type Message struct {
	Consumer string
	ID       string

	// Mismatch is set for a message that arrived with the ID of another one, and with other content. ClaimedAs,
	// the UUID under which the tables have a message, tells the two apart.
	Mismatch  bool
	ClaimedAs string

	// Type, Key and CorrelationID are empty if they are not recorded. Key need not be
	// UTF-8, and is cut after 1,024 bytes.
	Type, Key, CorrelationID string

	// State is processed, superseded, skipped, dead or discarded. For a message in the inbox
	// it is ready, taken (a process has leased it), delayed, or behind (it waits for an earlier message
	// of its key). For a timer that is not due it is scheduled. For any other message without an
	// outcome, it is failing if an attempt has failed, and otherwise unsettled.
	State string

	// Halted is paused, stopped or retired if the message is unfinished, and its consumer is known to be in
	// that state. The message then does not run, whatever State and ReadyAt say.
	Halted string

	ReadyAt time.Time // when a delayed message or a scheduled timer is due
	Behind  string    // for the state behind, the id of the first message of its key

	// WaitsFor names the circuit breaker that the message waits for. Such messages form the breaker's
	// backlog. The message runs when a process fetches it from there, usually long before ReadyAt. At ReadyAt
	// it is tried even without a fetch. WaitsSince is the start of the wait, and zero for a message in no
	// backlog.
	WaitsFor   string
	WaitsSince time.Time

	// SetBy is the id of the message whose handler set this timer, or moved it last. It is empty
	// for other messages, and for a timer that was handled without becoming a dead letter.
	// If a named timer's handler sets the next timer of that name, the new timer inherits SetBy.
	SetBy string

	// ExtraRun is set for the timer of a schedule that an operator has run before its time. It is the id of the
	// run that this timer has started, which is in the history too.
	ExtraRun string

	// DeadTimers has the ids of the history's timers that follow from this message and are dead letters. The
	// message's work is then unfinished, even if its State is processed. A timer does not record which
	// consumer set it, so all consumers of the message have the same list.
	DeadTimers []string

	Steps   []Step // oldest first
	Letters []Letter
	Calls   []Call
}

// Step is one thing that happened to a message or an event.
type Step struct {
	At      time.Time // zero if the time is not stored
	Kind    StepKind
	Detail  string // see the kinds
	Attempt int    // of AttemptFailed, from 1, and a replay begins at 1 again; for EventFailed, their number
	Error   string
	Letter  int64  // the dead letter, for Dead and Decision
	By      string // the operator, or else the database role, for Decision
	Note    string // the decision's own detail, such as the new owner
	Process string // see [Process.Name]; empty if it is not recorded

	AfterReplay bool // for Dead: the message was a dead letter before

	// near places a step without a time among the others.
	near time.Time
}

// place returns the time by which the step is sorted.
func (s Step) place() time.Time {
	if s.At.IsZero() {
		return s.near
	}
	return s.At
}

// CallDecision returns the step of the call that a decision has resolved, and the operator's answer: done,
// not-done, retry or not-from-provider. Both are empty for any other step.
func (s Step) CallDecision() (call, answer string) {
	i := strings.LastIndex(s.Note, ": ")
	if s.Kind != Decision || s.Detail != "resolve_call" || i < 0 {
		return "", ""
	}
	return s.Note[:i], s.Note[i+len(": "):]
}

// StepKind says what happened.
type StepKind string

// The kinds of steps. The comments name the content of [Step.Detail].
const (
	Stored           StepKind = "stored"            // in the inbox
	AttemptFailed    StepKind = "attempt_failed"    // at the end of the attempt
	Dead             StepKind = "dead"              // the letter's reason
	Decision         StepKind = "decision"          // the action, as package audit names it
	Handled          StepKind = "handled"           // processed, superseded or skipped
	Duplicate        StepKind = "duplicate"         // duplicate or mismatch
	CallBegan        StepKind = "call_began"        // the call's step; only for a call whose state came later
	Called           StepKind = "call"              // the call's step and state, as "charge: done"
	EventWritten     StepKind = "event_written"     // the event's type
	EventFailed      StepKind = "event_failed"      // the event's type; see [Event.FirstFailedAt]
	EventPublished   StepKind = "event_published"   // the event's type
	EventQuarantined StepKind = "event_quarantined" // the event's type
	EventDiscarded   StepKind = "event_discarded"   // the event's type
)

// Letter is a dead letter without its content. Package dlq describes the fields.
type Letter struct {
	ID                   int64
	Reason, State, Owner string
	Error                string // the outermost error of the last attempt
	Attempts             int
	Copies               int64
	Origin               string // transport, topic and position
	DecidedBy            string

	CreatedAt, LastFailedAt, ResolvedAt time.Time
}

// Call is an outbound call without the provider's response. Package calls describes the fields.
type Call struct {
	ConsumerID int32
	MessageID  [16]byte // as in [Message.ClaimedAs]

	Step           string
	State          string // ready, started, done, failed or unknown
	IdempotencyKey string
	Error          string
	ResolvedBy     string
	Attempts       int
	Generation     int // the number of idempotency keys so far

	// Decided is set if State is an operator's decision, and not the result of a request.
	Decided bool

	// Unused is set if the call was done, and is unknown only because its message ended without its effect.
	Unused bool

	// isConfirmed is set if an operator has resolved the call, but it is the provider that says it is done.
	isConfirmed bool

	CreatedAt, UpdatedAt time.Time
}

// Event is an event of the outbox without its content. Package outbox describes the fields.
type Event struct {
	ID, Type                   string
	AggregateType, AggregateID string
	CorrelationID, CausationID string
	Source                     string // by default the consumer that wrote it

	State    string // pending, waiting, quarantined, discarded or published
	Error    string // of the last failed attempt
	Attempts int    // that failed

	CreatedAt, PublishedAt, QuarantinedAt, DiscardedAt, NextAttemptAt time.Time

	// FirstFailedAt is the first failure since an operator last retried the event. A retry clears that time and
	// QuarantinedAt, but keeps Attempts and Error.
	FirstFailedAt time.Time

	Steps []Step // oldest first
}

// IsTroubled reports whether the event waits for a retry, is quarantined, or was discarded.
func (e *Event) IsTroubled() bool { return e.State != "published" && e.State != "pending" }

// Entry is a step with its subject. A step of an event also has the message that wrote
// the event, if that is in the history.
type Entry struct {
	Step
	Message *Message
	Event   *Event
}

// Timeline returns the steps of all messages and events, oldest first. Its pointers refer
// to the elements of s.
func (s *History) Timeline() []Entry {
	var entries []Entry
	for i := range s.Messages {
		for _, step := range s.Messages[i].Steps {
			entries = append(entries, Entry{Step: step, Message: &s.Messages[i]})
		}
	}
	for i := range s.Events {
		writer := s.writerOf(&s.Events[i])
		for _, step := range s.Events[i].Steps {
			entries = append(entries, Entry{Step: step, Message: writer, Event: &s.Events[i]})
		}
	}
	slices.SortStableFunc(entries, func(a, b Entry) int { return a.place().Compare(b.place()) })
	return entries
}

// writerOf returns the message whose handler wrote e, or nil. It also compares the event's source with the
// consumer, because several consumers may handle one id. If a mismatch has reused the id, the writer is the
// message whose handling began last before the event.
func (s *History) writerOf(e *Event) (writer *Message) {
	var latest time.Time
	for i := range s.Messages {
		m := &s.Messages[i]
		if m.ID != e.CausationID || m.Consumer != e.Source {
			continue
		}
		writer = cmp.Or(writer, m)
		for _, step := range m.Steps {
			if step.Kind == Handled && step.At.After(latest) && !step.At.After(e.CreatedAt) {
				writer, latest = m, step.At
			}
		}
	}
	return writer
}

// IsSettled reports whether the message has its final outcome.
func (m *Message) IsSettled() bool {
	return slices.Contains([]string{"processed", "superseded", "skipped", "discarded"}, m.State)
}

func sortSteps(steps []Step) {
	slices.SortStableFunc(steps, func(a, b Step) int { return a.place().Compare(b.place()) })
}
