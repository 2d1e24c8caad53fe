package inbox

import (
	"bytes"
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/msgrow"
)

const (
	// maxTimerWait keeps a due time within the range of a time.Duration.
	maxTimerWait = 100 * 365 * 24 * time.Hour

	// maxTimerPayload bounds the work of a poll, which moves many timers into the inbox.
	maxTimerPayload = 256 << 10

	maxTimerType = 255
)

// ErrTimerDue is wrapped by the error of [Timers.Set] when it comes too late. The timer of
// that id is due or was handled, or another message of the consumer has the id.
// Nothing was changed, and the transaction can go on.
var ErrTimerDue = errors.New("the timer is already due, or its id is used: a further timer needs another id")

// Timer is a message that a consumer handles later, once. Its handler sees the origin
// "timer", and the time when it was set as OccurredAt.
//
// A worker looks for new timers once a second, so one that is due sooner can start that late.
// No setting shortens that. For work that must start at once, use [Inbox.StoreTx].
//
// It has no key, under any [Ordering]: it blocks no message and waits for none. So its
// handler must check, under a row lock, that the reason for the timer still holds.
//
// A message with the id of a timer counts as its duplicate, or as a mismatch.
type Timer struct {
	// ID is required, and is the id of the message, such as "expire:" plus an order's id.
	// No other message of the consumer may have it. If the timer leads to a call, that includes other
	// databases and tenants, because the idempotency key follows from it. Their sequences give equal numbers.
	// It stays in use until the timer is cancelled, or for [Config.Retention] after it was handled.
	ID string

	// After is the time until the timer is due, and At is the alternative to it. The database's
	// clock decides both. The limit is 100 years. Without either, or with a time that has
	// passed, the timer is due at once.
	After time.Duration
	At    time.Time

	// Type has at most 255 bytes, and Payload at most 256 KiB. Both are optional.
	Type    string
	Payload []byte
}

// Timers sets and cancels the timers of one consumer. [Inbox.Run] and [Inbox.Work] handle
// them, in any process. The consumer need not have started yet. Use [NewTimers]: the
// methods of the zero value return an error. It is safe for concurrent use.
//
// Each method works in the caller's transaction, which may be a handler's, and takes effect
// only if that commits. It waits for an open transaction that has moved or cancelled the same
// timer, and never for the timer's handler. A timer does not start while such a transaction is open.
// Cancel does not see a new timer of another transaction before that commits.
//
// A program that sets timers needs the privileges of an application. The first timer registers its
// consumer, so a misspelt name shows only when that timer is overdue. A restore takes timers back
// together with your tables, so a timer whose effect was lost runs again.
//
// The view semel.stored and the metric semel_timers_scheduled show scheduled timers. They do not
// count towards [Config.MaxStored], and a shutdown does not wait for them. The command semel inbox
// remove -all leaves them alone: select them by id or with -type.
type Timers struct {
	consumer string
	store    Store
}

// NewTimers returns the timers of a consumer in the named schema. An empty schema name
// means the default schema. It does no I/O.
func NewTimers(schemaName, consumer string) Timers {
	return Timers{consumer: consumer, store: NewStore(schemaName)}
}

// WithCodec returns timers that encode payloads with codec. The consumer needs it too, see
// [Config.Codec]. If encoding fails, nothing is written.
func (ts Timers) WithCodec(codec handler.Codec) Timers {
	ts.store = ts.store.WithCodec(codec)
	return ts
}

// Set schedules t in tx. If a timer of that id is still scheduled, t replaces it, with its time,
// type and payload. In a handler, t inherits the message's correlation id, and has it as its cause.
//
// The error wraps [ErrTimerDue] if it is too late for that id. So a handler that sets its own
// timer again needs a new id, such as one with a count. An invalid timer is refused before anything is sent.
func (ts Timers) Set(ctx context.Context, tx pgx.Tx, t Timer) error {
	args, err := ts.setArgs(ctx, &t)
	if err == nil {
		err = scanSet(tx.QueryRow(ctx, ts.sql("set_timer"), args...))
	}
	return ts.wrap("set", t.ID, err)
}

// SetSQL is [Timers.Set] in a transaction of database/sql, with any PostgreSQL driver.
func (ts Timers) SetSQL(ctx context.Context, tx *sql.Tx, t Timer) error {
	args, err := ts.setArgs(ctx, &t)
	if err == nil {
		err = scanSet(tx.QueryRowContext(ctx, ts.sql("set_timer"), args...))
	}
	return ts.wrap("set", t.ID, err)
}

// QueueSet is [Timers.Set] for a [handler.Queued]: it adds one statement to b and sends
// nothing. It copies the payload. After an error b is unchanged.
//
// If it is too late for that id, the statement's callback returns the result of tooLate. If
// tooLate is nil, it returns [ErrTimerDue] as a [handler.Permanent] error, because no retry can free the id.
func (ts Timers) QueueSet(ctx context.Context, b *pgx.Batch, t Timer, tooLate func() error) error {
	t.Payload = bytes.Clone(t.Payload) // pgx reads it only when the batch is sent
	args, err := ts.setArgs(ctx, &t)
	if err != nil {
		return ts.wrap("set", t.ID, err)
	}
	b.Queue(ts.sql("set_timer"), args...).QueryRow(func(row pgx.Row) error {
		switch err := scanSet(row); {
		case !errors.Is(err, ErrTimerDue):
			return ts.wrap("set", t.ID, err)
		case tooLate == nil:
			return handler.Permanent(ts.wrap("set", t.ID, err))
		}
		return tooLate()
	})
	return nil
}

// Cancel deletes a scheduled timer in tx, and frees its id. It reports false if it is too
// late, because the timer is due or was handled. It also does so if there is no such timer.
func (ts Timers) Cancel(ctx context.Context, tx pgx.Tx, id string) (cancelled bool, err error) {
	args, err := ts.cancelArgs(id)
	if err == nil {
		err = tx.QueryRow(ctx, ts.sql("cancel_timer"), args...).Scan(&cancelled)
	}
	return cancelled, ts.wrap("cancel", id, err)
}

// CancelSQL is [Timers.Cancel] in a transaction of database/sql, with any PostgreSQL driver.
func (ts Timers) CancelSQL(ctx context.Context, tx *sql.Tx, id string) (cancelled bool, err error) {
	args, err := ts.cancelArgs(id)
	if err == nil {
		err = tx.QueryRowContext(ctx, ts.sql("cancel_timer"), args...).Scan(&cancelled)
	}
	return cancelled, ts.wrap("cancel", id, err)
}

// QueueCancel is [Timers.Cancel] for a [handler.Queued]: it adds one statement to b and sends
// nothing. After an error b is unchanged.
//
// If no timer is cancelled, the statement's callback returns the result of tooLate. If
// tooLate is nil, that is no error.
func (ts Timers) QueueCancel(b *pgx.Batch, id string, tooLate func() error) error {
	args, err := ts.cancelArgs(id)
	if err != nil {
		return ts.wrap("cancel", id, err)
	}
	b.Queue(ts.sql("cancel_timer"), args...).QueryRow(func(row pgx.Row) error {
		var cancelled bool
		if err := row.Scan(&cancelled); err != nil || cancelled || tooLate == nil {
			return ts.wrap("cancel", id, err)
		}
		return tooLate()
	})
	return nil
}

func (ts Timers) sql(name string) string { return ts.store.tables().sql(name) }

// setArgs returns plain values, which every driver can send.
func (ts Timers) setArgs(ctx context.Context, t *Timer) ([]any, error) {
	if err := cmp.Or(dedup.CheckConsumer(ts.consumer), t.check()); err != nil {
		return nil, err
	}
	payload, err := msgrow.Encode(ctx, ts.store.codec, t.Payload)
	if err != nil {
		return nil, err
	}
	hashed := t.Payload
	if payload.Encoded {
		hashed = nil // a reader of the database could confirm a guess of the payload with its hash
	}
	id := dedup.MessageID(t.ID)
	correlation, causation := causeOf(ctx)
	const roundUp = time.Microsecond - 1 // the database drops nanoseconds
	return []any{
		dedup.ConsumerID(ts.consumer), ts.consumer, id.String(), t.ID,
		sql.NullString{String: t.ID, Valid: dedup.Text(t.ID, id).Valid},
		sql.NullTime{Time: t.At.Add(roundUp).Truncate(time.Microsecond).UTC(), Valid: t.At.Unix() > 0},
		(max(t.After, 0) + roundUp).Microseconds(),
		dedup.Fingerprint(t.Type, hashed), t.Type, correlation, causation,
		sql.NullString{String: payload.KeyID, Valid: payload.Encoded},
		sql.Null[[]byte]{V: payload.Bytes, Valid: payload.Bytes != nil},
	}, nil
}

func (t *Timer) check() error {
	switch {
	case t.After != 0 && !t.At.IsZero():
		return errors.New("both After and At are set: choose one")
	case t.After > maxTimerWait || time.Until(t.At) > maxTimerWait:
		return errors.New("it is due in more than 100 years")
	case len(t.Type) > maxTimerType || !msgrow.Storable(t.Type):
		return fmt.Errorf("type %.64q must be UTF-8 without NUL, of at most %d bytes", t.Type, maxTimerType)
	case len(t.Payload) > maxTimerPayload:
		return fmt.Errorf("payload has %d bytes, at most %d are allowed: store it elsewhere and pass a reference", len(t.Payload), maxTimerPayload)
	}
	return dedup.CheckID(t.ID)
}

// causeOf returns the ids that a timer inherits from the message being handled, as an event does.
func causeOf(ctx context.Context) (correlation, causation string) {
	cause := handler.CauseFrom(ctx)
	if cause == nil || cause.Message == nil {
		return "", ""
	}
	if dedup.CheckID(cause.Message.ID) == nil {
		causation = cause.Message.ID
	} else if cause.MessageID != uuid.Nil {
		causation = uuid.UUID(cause.MessageID).String()
	}
	if dedup.CheckID(cause.Message.CorrelationID) == nil {
		return cause.Message.CorrelationID, causation
	}
	return causation, causation
}

func scanSet(row pgx.Row) error {
	var isSet bool
	if err := row.Scan(&isSet); err != nil || isSet {
		return err
	}
	return ErrTimerDue
}

func (ts Timers) cancelArgs(id string) ([]any, error) {
	err := cmp.Or(dedup.CheckConsumer(ts.consumer), dedup.CheckID(id))
	return []any{dedup.ConsumerID(ts.consumer), dedup.MessageID(id).String()}, err
}

func (ts Timers) wrap(operation, id string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s timer %.64q of consumer %.64q: %w", operation, id, ts.consumer, err)
}
