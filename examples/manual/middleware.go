package manual

import (
	"context"
	"errors"
	"log/slog"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
)

// Routes logs every message, and guards the versions of one type.
func Routes(paid, updated handler.Func) handler.Func {
	routes := handler.Mux(map[string]handler.Func{
		"order.paid":    paid,
		"order.updated": handler.Chain(updated, dedup.VersionGuard(dedup.GuardConfig{})),
	}, nil)
	return handler.Chain(routes, handler.Log(slog.Default()))
}

// SkipTombstones skips the Kafka records that have no value.
func SkipTombstones(next handler.Func) handler.Func {
	return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.Payload == nil {
			return handler.Skip(ctx, tx, msg)
		}
		return next(ctx, tx, msg)
	}
}

// StripSchemaID removes the 5 bytes that a Schema Registry puts before the data.
func StripSchemaID(next handler.Func) handler.Func {
	return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if len(msg.Payload) < 5 || msg.Payload[0] != 0 {
			return handler.Permanent(errors.New("payload has no schema id"))
		}
		msg.Payload = msg.Payload[5:]
		return next(ctx, tx, msg)
	}
}
