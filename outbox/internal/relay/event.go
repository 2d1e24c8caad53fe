package relay

import (
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/outbox/internal/blocked"
	"github.com/semel-go/semel/outbox/internal/lease"
)

// event is a row that a relay is processing. It belongs to one component at a time: the
// reader, then the sender, then the recorder.
type event struct {
	seq       int64 // seq is its number from the outbox's sequence.
	id        pgtype.UUID
	aggregate blocked.Aggregate
	size      int // size is that of its payload and headers as they are stored.

	// The reader sets these fields. The epoch of a lease rises each time a relay acquires it, so a former owner
	// can record no result.
	grant lease.Grant // grant is the lease of the event's shard, with the epoch that it had at the read.
	retry bool        // retry is set if the event blocks its aggregate, and was loaded for another attempt.

	// The sender uses these fields. The blame.Judge decides whether the event or an outage has caused a failure.
	msg     *handler.Message // msg is the message for the publisher.
	plain   handler.Message  // plain is the message as it was read. msg points to it until a payload is decoded.
	encoded msgrow.Payload   // encoded is a payload that the codec must still decode. Otherwise it is zero.
	ticket  int64            // ticket numbers the running attempt for the blame.Judge.

	// The recorder uses these fields.
	recorded   bool // recorded is set once its result needs no more writing.
	wasRefused bool // wasRefused is set once the database has refused a statement that marked it as published.
}

// ref returns the event's identity in the form that package blocked uses.
func (e *event) ref() blocked.Event {
	return blocked.Event{Aggregate: e.aggregate, Seq: e.seq, ID: e.id, Lease: e.grant.Lease, Retry: e.retry}
}
