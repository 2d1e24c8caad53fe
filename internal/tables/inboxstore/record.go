package inboxstore

import (
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/tables/stored"
)

// State is the state of a message in the inbox.
type State string

// The states of a message in the inbox.
const (
	// StateReady: a process may take it. A message that is still running can have this state too, if its
	// first run outlasts the short first lease; see inbox.Config.Lease.
	StateReady State = "ready"

	// StateDelayed: an attempt failed, and the next one is due later. Or it waits for a
	// breaker: see [Record.WaitsFor].
	StateDelayed State = "delayed"

	// StateTaken: a process has it.
	StateTaken State = "taken"

	// StateBehind: it waits behind others of its key.
	StateBehind State = "behind"

	// StateParked: it is dead, and blocks its key until its dead letter is replayed or
	// discarded.
	StateParked State = "parked"

	// StateScheduled: it is an inbox.Timer that is not due yet.
	StateScheduled State = "scheduled"
)

var states = [...]State{StateReady, StateDelayed, StateTaken, StateBehind, StateParked, StateScheduled}

// Record is a message in the inbox, with its state.
type Record struct {
	// Message is the stored message, or that of its dead letter if it is parked or replayed.
	// [Store.List] leaves out payload and headers.
	Message *handler.Message

	// Seq is its place: messages of a key are handled in this order. A timer has a number above
	// 10^15. It gets an ordinary number when a process takes it.
	Seq int64

	// Consumer is the name of the consumer, "" where it is not registered.
	Consumer   string
	ConsumerID int32

	// MessageID is the id under which it is claimed.
	MessageID dedup.ID

	// Fingerprint is the hash of type and payload; nil is unknown.
	Fingerprint *int64

	// State says why it waits.
	State State

	// ReadyAt is the time from which a process may take it. For a taken message, that is the
	// end of the lease. It is zero for [StateBehind] and [StateParked].
	ReadyAt time.Time

	// WaitsFor names the breaker in whose backlog it waits, also behind an earlier message of its key.
	// It then runs when a process fetches it, usually long before ReadyAt. WaitsSince is the start of that
	// wait, and zero for a message in no backlog.
	WaitsFor   string
	WaitsSince time.Time

	// StoredAt is when it was stored, or its replay began.
	StoredAt time.Time

	// ParkedAt, FirstFailedAt and LastFailedAt are zero where that did not happen.
	ParkedAt, FirstFailedAt, LastFailedAt time.Time

	// Attempts counts the failed attempts. A replay starts at 0.
	Attempts int

	// Errors is the chain of errors of the last attempt.
	Errors []string

	// DeadLetterID is the dead letter that holds the message. 0: it has none.
	DeadLetterID int64

	// Damage describes inconsistencies from manual changes. A process postpones a message
	// that it cannot read.
	Damage []string

	// Encoded reports that the payload is still encoded, because the store has no codec; see
	// [Store.WithCodec]. KeyID names the encoding key, also after decoding. [Store.List]
	// leaves both out.
	Encoded bool
	KeyID   string

	// Altered describes the changes that were needed to store the message, if any.
	Altered string
}

// decodeRecord reads a row of queries/list.sql.
func decodeRecord(row pgx.CollectableRow) (Record, error) {
	var (
		r                                                 Record
		message                                           msgrow.Row
		id                                                pgtype.UUID
		ready, parked, firstFailed, lastFailed, at, waits pgtype.Timestamptz
	)
	own := []any{
		&r.Seq, &r.Consumer, &r.ConsumerID, &id, &r.State, &r.Fingerprint,
		pgscan.Time(&at), pgscan.Time(&ready), pgscan.Time(&parked), pgscan.Time(&firstFailed), pgscan.Time(&lastFailed),
		&r.Attempts, &r.DeadLetterID, &r.Errors, &r.Damage, &r.WaitsFor, pgscan.Time(&waits),
	}
	if err := row.Scan(append(own, message.Targets()...)...); err != nil {
		return Record{}, err
	}
	r.MessageID, r.Message, r.Altered = id.Bytes, message.Message(), message.Altered()
	r.StoredAt, r.ReadyAt, r.ParkedAt = msgrow.UTC(at), msgrow.UTC(ready), msgrow.UTC(parked)
	r.FirstFailedAt, r.LastFailedAt = msgrow.UTC(firstFailed), msgrow.UTC(lastFailed)
	r.WaitsSince = msgrow.UTC(waits)
	r.Errors = withoutTallies(r.Errors)
	return r, nil
}

// withoutTallies returns only the error texts of a row. With inbox.Config.RetryOf, the column errors has one
// more element at its end, the tallies, which count the attempts of each schedule of retries.
func withoutTallies(errs []string) []string {
	if last := len(errs) - 1; last >= 0 && stored.IsTallies(errs[last]) {
		return errs[:last]
	}
	return errs
}
