package manual

import (
	"context"
	"encoding/json"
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
		"order.updated": handler.Chain(updated, dedup.VersionGuard(dedup.GuardConfig{Kind: "order"})),
	}, nil)
	return handler.Chain(routes, handler.Log(slog.Default()))
}

// SkipTestMode skips the messages that a producer has marked as tests.
func SkipTestMode(next handler.Func) handler.Func {
	return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if _, isTest := msg.Headers.First("test-mode"); isTest {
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

// UnwrapConnect removes the envelope that Kafka Connect's JsonConverter puts around a value.
func UnwrapConnect(next handler.Func) handler.Func {
	return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		var envelope struct{ Schema, Payload json.RawMessage }
		if json.Unmarshal(msg.Payload, &envelope) != nil || envelope.Schema == nil || envelope.Payload == nil {
			return next(ctx, tx, msg) // it has no envelope
		}
		msg.Payload = envelope.Payload
		var text string
		if json.Unmarshal(envelope.Payload, &text) == nil { // the JSON comes from a text column
			msg.Payload = []byte(text)
		}
		return next(ctx, tx, msg)
	}
}
