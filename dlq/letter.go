package dlq

import (
	"time"

	"github.com/semel-go/semel/handler"
)

// Reason says why a message was dead-lettered. The texts are stored; they never change.
type Reason string

// The reasons.
const (
	// BadID: the message has no id that could be claimed.
	BadID Reason = "bad_id"
	// Undecodable: the payload cannot be decoded as its type.
	Undecodable Reason = "undecodable"
	// UnknownType: no handler knows the type.
	UnknownType Reason = "unknown_type"
	// TooLarge: the payload is over the limit.
	TooLarge Reason = "too_large"
	// Permanent: the handler returned a permanent error.
	Permanent Reason = "permanent"
	// Exhausted: the budget of attempts or age is spent.
	Exhausted Reason = "exhausted"
	// Mismatch: the id was seen before with another payload.
	Mismatch Reason = "mismatch"
	// TooOld: the message is older than the consumer's retained records, so it
	// may already have been handled.
	TooOld Reason = "too_old"
	// Crashed: the message crashed its process on every attempt.
	Crashed Reason = "crashed"
	// CallUnknown: the outcome of an external call is unknown.
	CallUnknown Reason = "call_unknown"
	// AmbiguousID: the message is also known under a second id, and a processed id or a call under
	// that id may belong to it. The message is either a duplicate, or a new message with copied
	// headers.
	AmbiguousID Reason = "ambiguous_id"
	// Removed: an operator took the message out of the inbox.
	Removed Reason = "removed"
)

// State is the state of a dead letter. The texts are stored.
type State string

// The states.
const (
	// Open: it awaits an operator's decision.
	Open State = "open"
	// Replaying: it is being handled again.
	Replaying State = "replaying"
	// Resolved: its message was handled later.
	Resolved State = "resolved"
	// Discarded: an operator decided not to handle it.
	Discarded State = "discarded"
)

// Letter is one dead letter.
type Letter struct {
	// ID identifies the dead letter.
	ID int64

	// Consumer is the name of the consumer, "" where it is not registered.
	Consumer string

	// ConsumerID is the consumer's id, the hash of its name.
	ConsumerID int32

	// MessageID is the id under which the message was claimed. If the message has no
	// usable id, it is a substitute. The producer's own id is in Message.ID.
	MessageID [16]byte

	// Fingerprint is the hash of type and payload, or nil if that is unknown. A mismatch always has one.
	Fingerprint *int64

	// Reason is why it was dead-lettered.
	Reason Reason

	// State is the current state.
	State State

	// Outcome is the outcome of a resolved dead letter's message. A superseded or
	// skipped message had no effect. It is 0 if the dead letter is unresolved or the
	// message's record is purged. [Store.List] omits it.
	Outcome handler.Outcome

	// Owner is the person or team responsible for the dead letter, or "".
	Owner string

	// DecidedBy is the operator who last replayed or discarded the dead letter, or
	// "".
	DecidedBy string

	// Count is the number of deliveries received. If the response to a commit is lost, that
	// delivery is counted twice.
	Count int64

	// Attempts is the number of failed attempts of all deliveries and replays. If the
	// response to a replay's commit is lost, its attempts are counted twice.
	Attempts int

	// FirstFailedAt and LastFailedAt are the times of the first and last failed
	// attempt.
	FirstFailedAt, LastFailedAt time.Time

	// Errors is the chain of errors of the last attempt, outermost first.
	Errors []string

	// Message is the message as received. [Store.List] omits its payload and
	// headers.
	Message *handler.Message

	// Encoded reports that the payload is still encoded because the store has
	// no codec, see [Store.WithCodec]. KeyID names the key of a payload that is
	// stored encoded, even after decoding. KeyID is "" after redaction and from
	// [Store.List].
	Encoded bool
	KeyID   string

	// Altered lists the fields that were changed for storage, or is "".
	Altered string

	// CreatedAt is when the dead letter was stored. ResolvedAt is when it was
	// resolved or discarded, or zero.
	CreatedAt, ResolvedAt time.Time

	// RedactedAt is when the payload and header values were deleted, or zero. A
	// redacted dead letter cannot be replayed.
	RedactedAt time.Time
}
