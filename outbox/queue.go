package outbox

import (
	"bytes"
	"context"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
)

// Queue queues events for the outbox in the default schema. Use it instead of [Write] in a
// [handler.Queued], which receives a batch instead of a transaction. See [Writer.Queue].
func Queue(ctx context.Context, b *pgx.Batch, events ...Event) error {
	return Writer{}.Queue(ctx, b, events...)
}

// Queue is [Writer.Write] for a [handler.Queued]: it adds one statement to b and sends nothing. Pass the
// handler's context, from which the events inherit defaults such as [Event.CausationID]. Outside a
// handler, send b in the transaction of the change that the events describe.
//
// If an event is rejected with [ErrBadEvent], or the codec fails, b is unchanged.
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

// detach copies the strings and bytes that belong to the caller, because pgx reads them only when the batch is sent.
func (r *row) detach() {
	for _, text := range [...]*string{&r.ID, &r.AggregateType, &r.AggregateID, &r.Type, &r.ContentType, &r.CorrelationID, &r.CausationID, &r.Source} {
		*text = strings.Clone(*text)
	}
	r.stored.Bytes = bytes.Clone(r.stored.Bytes)
	r.Headers = slices.Clone(r.Headers)
	for i, h := range r.Headers {
		r.Headers[i].Name, r.Headers[i].Value = strings.Clone(h.Name), bytes.Clone(h.Value)
	}
}
