package outbox

import (
	"bytes"
	"context"
	"slices"

	"github.com/jackc/pgx/v5"
)

// Queue queues events for the outbox of the default schema, see [Writer.Queue].
func Queue(ctx context.Context, b *pgx.Batch, events ...Event) error {
	return Writer{}.Queue(ctx, b, events...)
}

// Queue is [Writer.Write] for a [handler.Queued]: it adds one statement to b and sends nothing. Pass the
// handler's context, from which the events inherit defaults such as [Event.CausationID]. Outside a
// handler, send b in the transaction of the change that the events describe.
//
// If an event is refused with [ErrBadEvent], or the codec fails, b is unchanged. Queue
// copies the events, so the caller may reuse their memory.
func (w Writer) Queue(ctx context.Context, b *pgx.Batch, events ...Event) error {
	rows, err := w.rowsOf(ctx, events)
	if err != nil || len(rows) == 0 {
		return err
	}
	for i := range rows {
		rows[i].detach()
	}
	statement, args := w.insert(rows)
	b.Queue(statement, args...)
	w.wakeAfter(ctx)
	return nil
}

// QueueLock is [Lock] for a batch. Queue it before any other write to the aggregate.
func QueueLock(b *pgx.Batch, aggregateType, aggregateID string) {
	b.Queue(defaultWriterQueries.sql("lock"), lockNumber(aggregateType, aggregateID))
}

// detach copies the bytes that belong to the caller, because pgx reads them only when the batch is sent.
func (r *row) detach() {
	r.stored.Bytes = bytes.Clone(r.stored.Bytes)
	r.Headers = slices.Clone(r.Headers)
	for i := range r.Headers {
		r.Headers[i].Value = bytes.Clone(r.Headers[i].Value)
	}
}
