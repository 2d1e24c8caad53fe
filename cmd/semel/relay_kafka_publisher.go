package main

import (
	"bytes"
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/transports/kafka"
)

// kafkaPublisher lets each topic decide how large an event may be, and names the flag to
// change in its errors. It is safe for concurrent use.
//
// A client has one limit for batches and for events. With a high limit it would join small
// events into batches that a usual topic refuses. So a second client sends the large events alone.
// Asking a topic for its limit would need another ACL, and the client would keep the answer.
type kafkaPublisher struct {
	*kafka.Publisher

	large   *kafka.Publisher
	topicOf func(*handler.Message) string
	failure *connectFailure
}

// Publish implements [handler.Publisher].
func (p *kafkaPublisher) Publish(ctx context.Context, msgs []*handler.Message) []error {
	errs := p.Publisher.Publish(ctx, msgs)
	for i := range msgs {
		if errors.Is(errs[i], kerr.MessageTooLarge) {
			p.publishLarge(ctx, msgs, errs, i)
		}
		errs[i] = p.failure.explain(errs[i])
	}
	return errs
}

// publishLarge publishes msgs[large] alone, and then the messages that were held back for it.
// It stores their results in errs.
func (p *kafkaPublisher) publishLarge(ctx context.Context, msgs []*handler.Message, errs []error, large int) {
	var indexes []int
	var behind []*handler.Message
	for i, msg := range msgs {
		switch {
		case !p.sameKey(msg, msgs[large]):
		case i < large && errs[i] != nil: // The large message must not overtake this one.
			errs[large] = kafka.ErrBehindFailed
			return
		case errors.Is(errs[i], kafka.ErrBehindFailed):
			indexes, behind = append(indexes, i), append(behind, msg)
		}
	}
	errs[large] = p.large.Publish(ctx, msgs[large:large+1])[0]
	if errs[large] != nil {
		return
	}
	for n, err := range p.Publisher.Publish(ctx, behind) {
		errs[indexes[n]] = err
	}
}

// sameKey reports whether two messages must stay in order.
func (p *kafkaPublisher) sameKey(a, b *handler.Message) bool {
	return len(a.Key) > 0 && bytes.Equal(a.Key, b.Key) && p.topicOf(a) == p.topicOf(b)
}
