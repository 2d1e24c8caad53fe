package outboxstore

import (
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/outbox"
)

// State is the publishing state of an event.
type State string

// The states of an event.
const (
	// StatePending: a relay publishes it when its turn comes.
	StatePending State = "pending"

	// StateWaiting: an attempt failed. The event blocks its aggregate until it
	// is retried.
	StateWaiting State = "waiting"

	// StateQuarantined: the relay has stopped retrying. Unless the policy is
	// [outbox.Continue], the event blocks its aggregate until an operator retries or
	// discards it.
	StateQuarantined State = "quarantined"

	// StatePublished: the relay has recorded the broker's confirmation.
	StatePublished State = "published"

	// StateDiscarded: an operator decided not to publish the event.
	StateDiscarded State = "discarded"
)

// Record is a stored event with its publishing state.
type Record struct {
	// Event is the event as written. [Store.List] omits Payload and Headers.
	outbox.Event

	// Encoded reports that Payload is still encoded because the store has no
	// codec, see [Store.WithCodec]. KeyID names the key of a payload that is
	// stored encoded, even after decoding. [Store.List] omits both.
	Encoded bool
	KeyID   string

	// Seq orders the events of an aggregate.
	Seq int64

	// Shard is the aggregate's shard. The relay that owns it publishes the
	// event.
	Shard int

	// State is the current state.
	State State

	// CreatedAt is when it was written.
	CreatedAt time.Time

	// PublishedAt, NextAttemptAt, QuarantinedAt, DiscardedAt and FirstFailedAt
	// are zero if unset or infinite. For example, an operator may hold an event
	// back by setting its next_attempt_at to 'infinity' in SQL.
	PublishedAt, NextAttemptAt, QuarantinedAt, DiscardedAt, FirstFailedAt time.Time

	// Attempts is the total number of failed attempts.
	Attempts int

	// LastError is the error text of the last failed attempt.
	LastError string
}

// decodeRecord reads a row of queries/load_record.sql or of a list.
func decodeRecord(row pgx.CollectableRow) (Record, error) {
	var (
		r       Record
		id      uuid.UUID
		shard   int16
		version pgtype.Int8
		names   msgrow.Names
		values  [][]byte

		contentType, correlation, causation, source, tags, lastError pgtype.Text

		occurred, created, published, nextAttempt, quarantined, discarded, firstFailed pgtype.Timestamptz
	)
	err := row.Scan(
		&r.Seq, &id, &shard, &r.AggregateType, &r.AggregateID, &r.Type, &version, &contentType, pgscan.Time(&occurred),
		&correlation, &causation, &source, pgscan.Time(&created), pgscan.Time(&published), pgscan.Time(&nextAttempt),
		pgscan.Time(&quarantined), pgscan.Time(&discarded), pgscan.Time(&firstFailed),
		&r.Attempts, &lastError, pgscan.Bytes(&r.Payload), &names, pgscan.BytesArray(&values), &tags,
	)
	if err != nil {
		return Record{}, err
	}

	// If a codec has encoded the payload, the last header names its key. Unmark removes that header.
	stored, given, values, tagText := msgrow.Unmark(names, values, tags.String)

	r.ID = id.String()
	r.Version = version.Int64
	r.ContentType = contentType.String
	r.OccurredAt = msgrow.UTC(occurred)
	r.CorrelationID = correlation.String
	r.CausationID = causation.String
	r.Source = source.String
	r.Headers = msgrow.EventHeaders(given, values, tagText)
	r.Encoded = stored.Encoded
	r.KeyID = stored.KeyID
	r.Shard = int(shard)
	r.CreatedAt = msgrow.UTC(created)
	r.PublishedAt = msgrow.UTC(published)
	r.NextAttemptAt = msgrow.UTC(nextAttempt)
	r.QuarantinedAt = msgrow.UTC(quarantined)
	r.DiscardedAt = msgrow.UTC(discarded)
	r.FirstFailedAt = msgrow.UTC(firstFailed)
	r.LastError = lastError.String

	// The order of the cases must match the view "events".
	switch {
	case published.Valid:
		r.State = StatePublished
	case discarded.Valid:
		r.State = StateDiscarded
	case quarantined.Valid:
		r.State = StateQuarantined
	case nextAttempt.Valid:
		r.State = StateWaiting
	default:
		r.State = StatePending
	}
	return r, nil
}
