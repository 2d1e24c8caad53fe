package campaign

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/brokertest"
)

// readBack reads the published events without using Semel's consumers. run
// reads from the beginning, in broker order, until ctx ends. complete waits
// until all events currently at the broker are read.
type readBack interface {
	run(ctx context.Context, see func(seenEvent)) error
	complete(ctx context.Context, copies func() int) error
}

// readBackOf returns the reader of a fleet's broker, which is Kafka or RabbitMQ.
func readBackOf(b broker) readBack {
	destination := b.(direct).Destination
	if queue, ok := destination.(*brokertest.Queue); ok {
		return rabbitReadBack{queue}
	}
	return kafkaReadBack{destination.(*brokertest.Topic)}
}

type kafkaReadBack struct{ topic *brokertest.Topic }

func (h kafkaReadBack) run(ctx context.Context, see func(seenEvent)) error {
	client, err := h.topic.NewClient(
		kgo.ConsumeTopics(h.topic.Name),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.FetchMaxWait(100*time.Millisecond),
	)
	if err != nil {
		return err
	}
	defer client.Close()
	for {
		fetches := client.PollFetches(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("read topic %q back: %w", h.topic.Name, err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			headers := make(map[string]string, len(r.Headers))
			for _, header := range r.Headers {
				headers[header.Key] = string(header.Value)
			}
			see(seen(headers, string(r.Key)))
		})
	}
}

func (h kafkaReadBack) complete(ctx context.Context, copies func() int) error {
	total, err := brokertest.CountRecords(ctx, h.topic.Admin, h.topic.Name)
	if err != nil {
		return err
	}
	return until(ctx, func() (bool, error) { return copies() >= total, nil })
}

type rabbitReadBack struct{ queue *brokertest.Queue }

func (h rabbitReadBack) run(ctx context.Context, see func(seenEvent)) error {
	ch, err := h.queue.Conn.Channel()
	if err != nil {
		return err
	}
	defer func() { _ = ch.Close() }()
	deliveries, err := ch.Consume(h.queue.Name, "", true, true, false, false, nil)
	if err != nil {
		return err
	}
	for {
		select {
		case <-ctx.Done():
			return nil
		case d, ok := <-deliveries:
			if !ok {
				return fmt.Errorf("read queue %q back: the channel was closed", h.queue.Name)
			}
			headers := make(map[string]string, len(d.Headers))
			for name, value := range d.Headers {
				headers[name] = fmt.Sprint(value)
			}
			if headers[handler.HeaderID] == "" {
				headers[handler.HeaderID] = d.MessageId
			}
			see(seen(headers, headers[handler.HeaderKey]))
		}
	}
}

// complete waits for an empty queue, and then for the deliveries in flight.
func (h rabbitReadBack) complete(ctx context.Context, copies func() int) error {
	before := -1
	return until(ctx, func() (bool, error) {
		waiting, err := h.queue.Waiting(ctx)
		last := before
		before = copies()
		return waiting == 0 && before == last, err
	})
}

func seen(headers map[string]string, key string) seenEvent {
	e := seenEvent{id: headers[handler.HeaderID], aggregate: key}
	_, _ = fmt.Sscan(headers[handler.HeaderVersion], &e.version)
	return e
}

// until waits for a state.
func until(ctx context.Context, reached func() (bool, error)) error {
	for {
		ok, err := reached()
		if ok || err != nil {
			return err
		}
		select {
		case <-time.After(100 * time.Millisecond):
		case <-ctx.Done():
			return errors.Join(errStuck, context.Cause(ctx))
		}
	}
}
