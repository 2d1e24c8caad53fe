package callstore

// This file decides which [Decision] an operator may make on a call, and which warning that needs. The
// console, the command and their previews all ask [Judge], which applies three rules:
//
//   - What an operator has said, an operator can change, until Semel has acted on it: by sending the request
//     again, by making a later call of the message, or by committing the handler. The message must not be
//     running at that moment.
//   - What the provider has said stands. The one exception is [NotFromProvider].
//   - An action that may make the provider act twice says so, and needs a confirmation.

// Facts is all that the rules need to know about a call and its message.
type Facts struct {
	// State is the state as the ledger has stored it, except that an Unused call is [Done].
	State State

	// Unused reports that the call is done, but is listed as unknown because its message ended without its effect.
	Unused bool

	// InProgress reports that a worker holds the call's lease, or that its last request may still be running.
	InProgress bool

	// Resolved reports that an operator has resolved the call at some time.
	Resolved bool

	// DoneByOperator reports that the call is done only because an operator has said so. Entered reports that
	// its result is from an operator, or that an operator has left it out. The provider may have confirmed
	// such a call.
	DoneByOperator, Entered bool

	// HasResult reports that a result of at least one byte is stored. NotKept reports that the provider has
	// responded, but the ledger could not store its result.
	HasResult, NotKept bool

	// HasLaterCall reports that the message has made another call since this one was last changed, and that the
	// other call may have taken effect.
	HasLaterCall bool

	Message MessageState
}

// HasRejectedResult reports whether the stored result is one that [NotFromProvider] has rejected. [WasDone]
// without a result would put it back into use.
func (f Facts) HasRejectedResult() bool { return f.HasResult && f.State != Done }

// MessageState says whether a handler can be using the result of a call.
type MessageState string

// The states of a call's message.
const (
	// MessageRunning: a process has taken the message.
	MessageRunning MessageState = "running"
	// MessageAtSource: the database has no trace of the message, so its source still has it. It may be running.
	MessageAtSource MessageState = "at source"
	// MessageWaiting: the message waits in the inbox, for example for a retry or for a paused consumer.
	MessageWaiting MessageState = "waiting"
	// MessageDead: the message is an open dead letter.
	MessageDead MessageState = "dead"
	// MessageEnded: the message was discarded, skipped or superseded.
	MessageEnded MessageState = "ended"
	// MessageCommitted: the message's handler has committed.
	MessageCommitted MessageState = "committed"
)

// Action is something that an operator wants to do: a decision on the call, or [RunMessage].
type Action struct {
	Decision Decision

	// WithResult reports that the operator supplies a result, with [WasDone].
	WithResult bool
}

// RunMessage is the action that lets the call's message run again, such as a replay or a reopening.
func RunMessage() Action { return Action{} }

// Verdict is the answer of [Judge].
type Verdict struct {
	// Refusal says why the action is not allowed. It is empty for an allowed action.
	Refusal Refusal

	// MayActTwice reports that the action leads to a request that may already have taken effect, and that
	// no idempotency key is known to protect. Such an action needs a warning and a confirmation.
	MayActTwice bool

	// Change is what an allowed decision writes.
	Change Change
}

// Change describes a call after a decision.
type Change struct {
	State State

	// KeepsResult leaves the stored result as it is. Otherwise the operator's result, or none, replaces it.
	KeepsResult bool

	// Entered and DoneByOperator are as in [Facts].
	Entered, DoneByOperator bool

	// OnlyConfirms reports that the decision takes an unused call off the list, and says nothing new about it.
	OnlyConfirms bool
}

// Refusal is the reason why an action is not allowed, as a clause about the call.
type Refusal string

// The refusals.
const (
	RefusedInProgress Refusal = "its request may still be running"
	RefusedRunning    Refusal = "its message is running at this moment, so try again when that attempt has ended"
	RefusedAtSource   Refusal = "its message is still with its source and may be running, so try again when it is stored for a retry or dead-lettered"
	RefusedCommitted  Refusal = "the handler of its message has committed"
	RefusedLaterCall  Refusal = "its message has since made a later call, which may have used its result"
	RefusedConfirmed  Refusal = "it is known to be done, because the provider has responded"
	RefusedNoEffect   Refusal = "it is known to have had no effect, and the next attempt of its message makes it"
	RefusedSame       Refusal = "it already has that outcome"
	RefusedNotDone    Refusal = "it is not done, so no response is in use"
	RefusedOperators  Refusal = "only an operator has said that it is done, so change that decision instead"
	RefusedNotDead    Refusal = "a response can be rejected only while its message is an open dead letter"
)

// Judge applies the rules to an action. It is a pure function.
func Judge(f Facts, a Action) Verdict {
	if a == RunMessage() {
		// In all other states the ledger repeats a call only if that is safe.
		return Verdict{MayActTwice: f.awaitsResend()}
	}
	if refusal := f.refusalOf(a); refusal != "" {
		return Verdict{Refusal: refusal}
	}
	return Verdict{MayActTwice: a.Decision == NotDone || a.Decision == Retry, Change: f.changeBy(a)}
}

// awaitsResend reports whether an operator has allowed another request, and no such request can have taken
// effect yet. That includes a request that was not sent or was refused, because the provider has then said
// nothing about the earlier one.
func (f Facts) awaitsResend() bool { return f.Resolved && (f.State == Failed || f.State == Ready) }

func (f Facts) isOpen() bool { return f.State == Started || f.State == Unknown }

// refusalOf returns the reason why a decision is not allowed, or "".
func (f Facts) refusalOf(a Action) Refusal {
	switch {
	case f.InProgress:
		return RefusedInProgress
	case a.Decision == NotFromProvider:
		return f.refusalOfRejection()
	case f.isOpen():
		return ""
	case f.State != Done && !f.awaitsResend():
		return RefusedNoEffect
	case f.onlyConfirms(a):
		return ""
	case f.State == Done && f.contradictsProvider(a):
		return RefusedConfirmed
	case a.Decision.state() == f.State && !a.WithResult && !f.NotKept:
		return RefusedSame
	}
	return f.refusalOfChange()
}

// onlyConfirms reports whether a takes an unused call off the list, and changes nothing else.
func (f Facts) onlyConfirms(a Action) bool { return f.Unused && a == Action{Decision: WasDone} }

// contradictsProvider reports whether a would change what the provider has said about a done call. A result
// that is missing can be added.
func (f Facts) contradictsProvider(a Action) bool {
	if a.Decision != WasDone {
		return !f.DoneByOperator
	}
	return a.WithResult && f.HasResult && !f.Entered
}

// refusalOfChange returns the reason why it is too late to change an operator's word, or to add a result.
func (f Facts) refusalOfChange() Refusal {
	// A handler reads a result without a lock, whereas a worker that sends a request first takes the call's lease.
	isReadable := f.State == Done && !f.NotKept
	switch {
	case f.Message == MessageRunning:
		return RefusedRunning
	case f.Message == MessageCommitted && !f.Unused:
		return RefusedCommitted
	case f.Message == MessageAtSource && isReadable && !f.Unused:
		return RefusedAtSource
	case f.HasLaterCall && isReadable && f.Entered:
		return RefusedLaterCall
	}
	return ""
}

// refusalOfRejection returns the reason why [NotFromProvider] is not allowed, or "". It also applies to an
// operator's result that can no longer be changed, because the message could otherwise fail on it for ever.
func (f Facts) refusalOfRejection() Refusal {
	switch {
	case f.State != Done:
		return RefusedNotDone
	case f.DoneByOperator && !f.HasLaterCall:
		return RefusedOperators
	case f.Message != MessageDead:
		return RefusedNotDead
	}
	return ""
}

// changeBy returns the effect of an allowed decision.
func (f Facts) changeBy(a Action) Change {
	switch {
	case f.onlyConfirms(a):
		return Change{State: Done, KeepsResult: true, Entered: f.Entered, DoneByOperator: f.DoneByOperator, OnlyConfirms: true}
	case a.Decision == WasDone:
		return Change{State: Done, KeepsResult: !a.WithResult, Entered: true, DoneByOperator: f.State != Done || f.DoneByOperator}
	case a.Decision == NotFromProvider:
		return Change{State: Unknown, KeepsResult: true}
	}
	// An operator's result ends with the decision that it came with. A rejected one stays until another is stored.
	return Change{State: a.Decision.state(), KeepsResult: !f.Entered}
}
