package inbox

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/provider/twopass"
)

// withKey returns msg, or a copy with the result of [Config.Key]. After an error it returns msg.
func (c *Config) withKey(msg *handler.Message) (*handler.Message, error) {
	if c.Key == nil {
		return msg, nil
	}
	received := msgrow.AsReceived(msg) // a handler may forward a message whose key is derived already
	var key []byte
	if err := recovered(func() { key = c.Key(received) }); err != nil {
		return msg, fmt.Errorf("run Config.Key: %w", err)
	}
	if len(key) == 0 || bytes.Equal(key, msg.Key) {
		return msg, nil
	}
	return msgrow.WithKey(msg, key), nil
}

// withEntityCheck returns a context that detects a misconfigured version guard, and logs one warning.
//
// A version guard skips a message if it has seen a newer version of the same entity, such as an order. Its
// default entity is the key that the message arrived with, even if Config.Key gives another key. On SQS,
// that can be the message group. EventBridge sends all events to one group, so unrelated orders would
// supersede each other. The guard reports its entity to the context, which compares it with the group.
func (r *reporter) withEntityCheck(ctx context.Context, msg *handler.Message) context.Context {
	// KeyHeaders is nil unless Config.Key has changed the key.
	if msg.Origin.Transport != "sqs" || msgrow.KeyHeaders(msg) == nil {
		return ctx
	}
	if _, hasOwnKey := msg.Headers.First(handler.HeaderKey); hasOwnKey {
		return ctx
	}
	group := msgrow.AsReceived(msg).Key
	return twopass.WithEntityCheck(ctx, func(entity []byte) {
		if bytes.Equal(entity, group) {
			r.logged.groupAsEntity.Do(func() {
				r.log().WarnContext(ctx, "version guard is using the SQS message group ID as its entity: messages with different keys may be skipped as outdated",
					slog.String("todo", "set GuardConfig.Entity"))
			})
		}
	})
}
