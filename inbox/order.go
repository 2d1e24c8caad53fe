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

// An ordering needs two things from outside: a source that keeps the order, and messages with keys.
// This file derives keys, and refuses or reports the absence of either.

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

// admitSource refuses a source that does not fit the ordering. It must precede the start checks, which record
// the ordering for the consumer's other processes.
func (in *Inbox) admitSource(src handler.Source) error {
	if err := in.checkOrder(src); err != nil {
		return fmt.Errorf("run consumer %q: %w", in.consumer, err)
	}
	in.follower.hasSource.Store(true)
	return nil
}

func (in *Inbox) checkOrder(src handler.Source) error {
	if in.cfg.Ordering != Strict {
		return in.checkDefaultOrdering(src)
	}
	ordered, ok := src.(handler.OrderedSource)
	if !ok {
		return fmt.Errorf("%w: ordering %s was asked for, and %T has no KeepsOrder (handler.OrderedSource)", ErrUnordered, Strict, src)
	}
	if err := ordered.KeepsOrder(); err != nil {
		return fmt.Errorf("%w: ordering %s was asked for: %w", ErrUnordered, Strict, err)
	}
	return nil
}

// warnOfDisorder warns if the settings ask for an order, and the source says that it keeps none. It warns
// even if only one process reads the source now, because a second replica can start at any time.
func (in *Inbox) warnOfDisorder(ctx context.Context, src handler.Source) {
	ordered, ok := src.(handler.OrderedSource)
	asksForOrder := in.ordering() == ViaInbox || in.cfg.Key != nil || in.cfg.Serial
	if !ok || !asksForOrder {
		return
	}
	if err := ordered.KeepsOrder(); err != nil {
		in.log().WarnContext(ctx, "source does not guarantee ordering: messages with the same key may be processed out of order", slog.Any("error", err))
	}
}

// followsBacklog reports whether a webhook could overtake an earlier one of its key, which was stored during
// an operator's pause. If the read fails, it assumes so. Only BestEffort needs this. Under the other orderings, a
// message with a key is Ordered, and each of its claims checks for earlier messages of that key.
func (m *inflight) followsBacklog(ctx context.Context) bool {
	in := m.in
	if m.Ordered || len(m.Message.Key) == 0 {
		return false
	}
	if !in.intake.pause.HasBacklog() {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, in.cfg.StatementTimeout)
	defer cancel()
	waits, err := in.rows.HasKey(ctx, in.watched, m.Message.Key)
	return waits || err != nil
}
