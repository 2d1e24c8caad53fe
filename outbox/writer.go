package outbox

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/outbox/internal/relay"
	"github.com/semel-go/semel/schema"
)

// Writer writes events to the outbox of one schema. Use it if you need another schema, a codec or
// [Writer.AfterCommit], and otherwise call [Write]. It is safe for concurrent use.
//
// The zero value, which [Write] uses, writes to [schema.Default]. It rejects the context of a
// handler whose consumer or API has another schema. Such a handler must select its outbox with
// [NewWriter].
//
// # Waking relays
//
// A writer wakes the relays of its schema that run in its process, and they notify the others.
// With the context of a handler of package inbox or idempotency, it does so when that handler's transaction ends.
// Otherwise it does so at once, and the relays poll at intervals that double from 25 ms.
//
// A writer wakes no relay if the process runs more than four relays with this schema's name, as with a
// database for each tenant. Events then wait up to [RelayConfig.Poll], unless you use [Writer.AfterCommit].
type Writer struct {
	// q is nil in the zero value, which uses the default schema.
	q *writerQueries

	// wake, if set, is called after a handler's transaction has committed.
	wake func()

	// codec encodes payloads. If it is nil, they are stored as they are.
	codec handler.Codec
}

type writerQueries struct {
	sql sqlfiles.Set

	// hint wakes the relays of the schema in this process. control.AtTxEnd gets its address, and so
	// recognises the repeated writes of one transaction.
	hint func()
}

var defaultWriterQueries = newWriterQueries(schema.Default)

// NewWriter returns the writer of the named schema. For an empty name, it returns the zero value.
func NewWriter(schemaName string) Writer {
	if schemaName == "" {
		return Writer{}
	}
	return Writer{q: newWriterQueries(schemaName)}
}

// AfterCommit returns a writer that calls wake after a handler's transaction
// has committed its events. Pass [Relay.Wake] or [Notifier.Wake]. Outside a handler
// of package inbox or idempotency, the writer cannot observe the commit, so call wake yourself.
// In a batch handler, write with the context of [handler.ContextOf].
//
// It replaces the wake-up that [Writer] describes, so an empty function turns that off.
func (w Writer) AfterCommit(wake func()) Writer {
	w.wake = wake
	return w
}

// WithCodec returns a writer that encodes payloads with codec. The relays need
// it too, see [RelayConfig.Codec]. The codec is called during the caller's
// transaction. If encoding fails, nothing is written.
func (w Writer) WithCodec(codec handler.Codec) Writer {
	w.codec = codec
	return w
}

func newWriterQueries(schemaName string) *writerQueries {
	return &writerQueries{sql: sqlfiles.Load(queryFiles, schemaName), hint: func() { relay.Hint(schemaName) }}
}

func (w Writer) queries() *writerQueries {
	if w.q != nil {
		return w.q
	}
	return defaultWriterQueries
}

// Write writes events in tx, to the outbox of the default schema. A [Relay] publishes them after tx
// has committed. [Writer.Write] describes the ordering guarantee and the errors.
func Write(ctx context.Context, tx pgx.Tx, events ...Event) error {
	return Writer{}.Write(ctx, tx, events...)
}

// WriteSQL is like [Write], but takes a database/sql transaction. See [Writer.WriteSQL].
func WriteSQL(ctx context.Context, tx *sql.Tx, events ...Event) error {
	return Writer{}.WriteSQL(ctx, tx, events...)
}

// Write writes events in tx, in one round trip. They are published only after tx commits. Events
// for one aggregate are published in the order written, provided that each writer locks the
// aggregate before calling Write, for example by updating its row (see [Lock]).
//
// An event that could never be published is rejected with [ErrBadEvent] before anything is sent.
//
// Write fails if the outbox still holds an event with the same [Event.ID].
func (w Writer) Write(ctx context.Context, tx pgx.Tx, events ...Event) error {
	rows, err := w.rowsOf(ctx, events)
	if err != nil || len(rows) == 0 {
		return err
	}
	statement, args := w.insert(rows)
	if _, err := tx.Exec(ctx, statement, args...); err != nil {
		return fmt.Errorf("write %s to the outbox: %w", describeEvents(events), err)
	}
	w.wakeAfter(ctx)
	return nil
}

// insert returns the statement that writes rows, and its parameters.
func (w Writer) insert(rows []row) (statement string, args []any) {
	if len(rows) == 1 {
		return w.queries().sql("insert"), rows[0].args()
	}
	return w.queries().sql("insert_many"), columns(rows)
}

// wakeAfter arranges the wake-up of the relays after a write. Inside a handler, the wake-up waits for the
// handler's transaction. Elsewhere the writer cannot see the commit, so it wakes the relays at once. If
// [Writer.AfterCommit] has replaced that wake-up, a write outside a handler wakes no relay.
func (w Writer) wakeAfter(ctx context.Context) {
	if w.wake == nil {
		control.AtTxEnd(ctx, &w.queries().hint)
	} else if cause := handler.CauseFrom(ctx); cause != nil {
		cause.AfterCommit(w.wake)
	}
}

// WriteSQL is [Writer.Write] in a transaction of database/sql, with any
// PostgreSQL driver. Each event is a round trip of its own.
func (w Writer) WriteSQL(ctx context.Context, tx *sql.Tx, events ...Event) error {
	rows, err := w.rowsOf(ctx, events)
	if err != nil {
		return err
	}
	for i := range rows {
		if _, err := tx.ExecContext(ctx, w.queries().sql("insert"), rows[i].sqlArgs()...); err != nil {
			return fmt.Errorf("write %s to the outbox: %w", describeEvents(events), err)
		}
	}
	w.wakeAfter(ctx)
	return nil
}

// Lock makes other callers of Lock for the same aggregate wait until tx ends.
// Writers that only insert need it, because otherwise their events could be
// published out of commit order. Call it before any other write to the
// aggregate. It waits as long as the lock_timeout of tx allows.
//
// It uses a PostgreSQL advisory lock. Two aggregates may share a lock, which
// only causes a wait.
func Lock(ctx context.Context, tx pgx.Tx, aggregateType, aggregateID string) error {
	if _, err := tx.Exec(ctx, defaultWriterQueries.sql("lock"), lockNumber(aggregateType, aggregateID)); err != nil {
		return fmt.Errorf("lock aggregate %.64q of type %.64q: %w", aggregateID, aggregateType, err)
	}
	return nil
}

// LockSQL is [Lock] for database/sql.
func LockSQL(ctx context.Context, tx *sql.Tx, aggregateType, aggregateID string) error {
	if _, err := tx.ExecContext(ctx, defaultWriterQueries.sql("lock"), lockNumber(aggregateType, aggregateID)); err != nil {
		return fmt.Errorf("lock aggregate %.64q of type %.64q: %w", aggregateID, aggregateType, err)
	}
	return nil
}

// rowsOf fills in defaults, validates the events and encodes their payloads. It
// does not modify the caller's events.
func (w Writer) rowsOf(ctx context.Context, events []Event) ([]row, error) {
	if w.q == nil {
		if err := control.CheckUnnamedSchema(ctx, "outbox.NewWriter(%s)", "once a relay runs for that schema"); err != nil {
			return nil, fmt.Errorf("write to the outbox: %w", err)
		}
	}
	cause := handler.CauseFrom(ctx)
	rows := make([]row, len(events))
	for i, e := range events {
		if e.ID == "" {
			e.ID = NewID()
		}
		// A handler may have copied its message's headers. Those that Semel has added are left out.
		e.Headers = msgrow.WithoutAdded(e.Headers)
		e.inherit(cause)
		if err := e.check(); err != nil {
			return nil, fmt.Errorf("write event %d of %d (%.64q) to the outbox: %w", i+1, len(events), e.Type, err)
		}
		stored, err := msgrow.Encode(ctx, w.codec, e.Payload)
		if err != nil {
			return nil, fmt.Errorf("write event %d of %d (%.64q) to the outbox: %w", i+1, len(events), e.Type, err)
		}
		rows[i] = row{Event: e, stored: stored}
	}
	return rows, nil
}

// describeEvents describes events for an error text.
func describeEvents(events []Event) string {
	e := events[0]
	if len(events) == 1 {
		return fmt.Sprintf("event %q of %s %q", e.Type, e.AggregateType, e.AggregateID)
	}
	return fmt.Sprintf("%d events", len(events))
}
