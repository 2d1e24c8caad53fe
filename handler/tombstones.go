package handler

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/brokers/producers"
)

// Tombstones returns a middleware that passes each tombstone to deleted, in place of the next handler. A
// tombstone is a message with a nil payload, by which a compacted Kafka topic deletes its key. A timer is never
// one. If your consumer need not know of deletions, pass [Skip].
//
// Put it before a [Mux], because a tombstone usually has no type. It panics if deleted is nil.
func Tombstones(deleted Func) Middleware {
	if deleted == nil {
		panic("handler: Tombstones handler is nil")
	}
	if isSkip(deleted) {
		deleted = skipOnPurpose
	}
	return func(next Func) Func {
		return func(ctx context.Context, tx pgx.Tx, msg *Message) error {
			if msg.Payload == nil && msg.Origin.Transport != producers.Timer {
				return deleted(ctx, tx, msg)
			}
			return next(ctx, tx, msg)
		}
	}
}
