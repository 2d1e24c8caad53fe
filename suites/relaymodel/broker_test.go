package relaymodel_test

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/semel-go/semel/handler"
)

// broker gives the scripted results, and confirms every message once they are used up. So each
// failure ends by itself. It is safe for concurrent use.
type broker struct {
	settings settings
	checker  *checker

	// rabbitMQ, if not nil, gets the messages that the script confirms, and decides their results.
	rabbitMQ *rabbitMQ

	mu      sync.Mutex // mu guards results.
	results []result
}

func (b *broker) KeepsOrder() bool { return b.settings.Ordered }

func (b *broker) AtOnce() int { return b.settings.AtOnce }

func (b *broker) Publish(ctx context.Context, msgs []*handler.Message) (errs []error) {
	b.checker.checkSent(msgs)
	failed := map[aggregate]error{}
	for _, msg := range msgs {
		a := aggregateOf(msg)
		if failed[a] == nil { // An ordered publisher must also fail the successors of a failed message.
			next := b.next()
			if next == omitted {
				break
			}
			failed[a] = next.answer(ctx)
		}
		errs = append(errs, failed[a])
	}
	if b.rabbitMQ != nil {
		b.rabbitMQ.publish(ctx, msgs, errs)
	}
	b.checker.noteResults(msgs, errs)
	return errs
}

// script replaces the results that are not yet used. It may also break the next write to RabbitMQ.
func (b *broker) script(results []result) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.results = results
	if b.rabbitMQ != nil {
		b.rabbitMQ.breakNextWrite()
	}
}

func (b *broker) next() result {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.results) == 0 {
		return confirmed
	}
	next := b.results[0]
	b.results = b.results[1:]
	return next
}

// answer confirms even after the attempt's timeout. Otherwise a slow machine could publish nothing.
func (r result) answer(ctx context.Context) error {
	switch r {
	case confirmedLate:
		<-ctx.Done()
	case refused:
		return errors.New("refused")
	case refusedForGood:
		return handler.Permanent(errors.New("refused for good"))
	case throttled:
		return handler.RetryAfter(30*time.Millisecond, errors.New("throttled"))
	case unavailable:
		return handler.Unavailable(errors.New("possible outage"))
	case brokerDown:
		return handler.BrokerDown(errors.New("certain outage"))
	case paused:
		return handler.BrokerDown(handler.RetryAfter(30*time.Millisecond, errors.New("paused")))
	case timedOut:
		<-ctx.Done()
		return ctx.Err()
	case cancelled:
		return context.Canceled
	}
	return nil
}
