package identity

import (
	"context"
	"strconv"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/producers"
)

// WithoutSpringQuotes removes the JSON quotes that Spring Kafka puts around header values, before next
// sees the message's fields. The rest of the inbox keeps the quotes, because ids and fingerprints are made
// from the values as they arrived.
func WithoutSpringQuotes(next handler.Func) handler.Func {
	return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if _, fromSpring := msg.Headers.First(producers.SpringMarker); !fromSpring {
			return next(ctx, tx, msg)
		}
		msg = unquoted(msg)
		if cause := handler.CauseFrom(ctx); cause != nil {
			cause.Message = msg // outbox events inherit its correlation id
		}
		return next(ctx, tx, msg)
	}
}

// unquoted returns a copy of the message without the quotes. It also reads the version and the time, if
// their quotes have kept those fields empty. It leaves ID and Key as they are, because the ledger of calls
// and version guards store them.
func unquoted(received *handler.Message) *handler.Message {
	msg := *received
	for _, field := range [...]*string{&msg.Type, &msg.CorrelationID, &msg.CausationID, &msg.Source, &msg.ContentType} {
		*field = producers.UnquoteSpring(*field)
	}
	header := func(name string) string {
		value, _ := msg.Headers.First(name)
		return producers.UnquoteSpring(string(value))
	}
	if version, err := strconv.ParseInt(header(handler.HeaderVersion), 10, 64); err == nil && msg.Version == 0 {
		msg.Version = version
	}
	for _, name := range [...]string{handler.HeaderOccurredAt, "ce_time", "ce-time"} {
		if msg.OccurredAt.IsZero() {
			msg.OccurredAt = producers.ParseTime(header(name)).UTC()
		}
	}
	return &msg
}
