package inbox

import (
	"crypto/rand"

	"github.com/google/uuid"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/producers"
)

// A [Timer.Name] stands for a series of timers, of which at most one is unfinished (ADR 34). Each has an id
// of its own, and so its own claim and idempotency keys. The name itself has a record in processed_messages,
// its alias, which holds the id of the latest timer.

// nextTimerID returns the id for a new timer of a name. In a handler, the id is derived from the
// message. If the message runs again after a restore, its timer gets the same id, and repeats its calls
// under the same idempotency keys. So the hash must not change.
func nextTimerID(name string, cause *handler.Cause) string {
	var consumer string
	var message dedup.ID

	// In a handler, cause describes the message that is being handled, and MessageID is the id of its claim.
	// Elsewhere cause is nil, unless the caller has passed one with [handler.WithCause].
	switch {
	case cause != nil && cause.MessageID != uuid.Nil:
		consumer, message = cause.Consumer, cause.MessageID
	case cause != nil && cause.Message != nil && cause.Message.ID != "":
		consumer, message = cause.Consumer, dedup.MessageID(cause.Message.ID)
	default:
		_, _ = rand.Read(message[:]) // it never fails
	}
	hash := dedup.HashID([]byte("timer"), []byte(name), []byte(consumer), message[:])
	return producers.TimerID(name, [8]byte(hash[8:]))
}

// isNamedTimer reports whether msg is a timer with a name. Such a timer joins no batch. Its claim marks it as
// finished before its handler runs, so that this handler can set the name's next timer. In a batch, the other
// handlers share that transaction, and would see the timer as finished too. If one of them tried to move the
// timer, it would set a second timer instead.
func isNamedTimer(msg *handler.Message) bool {
	return msg.Origin.Transport == producers.Timer && producers.TimerName(msg.ID) != ""
}
