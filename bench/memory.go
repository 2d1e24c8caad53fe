package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/child"
	"github.com/semel-go/semel/transports/kafka"
)

// consumeRole is the child process that consumes a topic.
const consumeRole child.Role[consumeArgs] = "consume"

type consumeArgs struct{ Schema, Topic, Group string }

// memory measures the peak memory of a process that consumes a topic with far
// more messages than fit in its memory.
func (b *bench) memory(ctx context.Context) (result, error) {
	db, t, drop, err := newDatabaseAndTopic(ctx, workers)
	if err != nil {
		return result{}, err
	}
	defer drop()
	for left := b.waiting; left > 0; {
		n := min(left, 50_000)
		if err := t.publish(ctx, newMessages(n)); err != nil {
			return result{}, err
		}
		left -= n
	}
	peak, handled, err := b.watchChild(consumeRole.Command(ctx, consumeArgs{Schema: db.schema, Topic: t.name, Group: t.group()}))
	if err != nil {
		return result{}, err
	}
	if handled == 0 || handled >= b.waiting {
		return result{}, fmt.Errorf("%d of %d messages were handled: want some but not all", handled, b.waiting)
	}
	return result{
		value: peak, digits: 1,
		details: []string{
			fmt.Sprintf("VmHWM of a process that handled %d of %d waiting messages in %s", handled, b.waiting, memoryRounds*b.round),
			fmt.Sprintf("%d bytes each, %d partitions, %d workers", payloadBytes, partitions, workers),
		},
	}, nil
}

// consumeAsChild is the child process of memory.
func consumeAsChild(ctx context.Context, args consumeArgs, stdout io.Writer) error {
	db := &database{schema: args.Schema}
	pool, err := newPool(ctx, db.schema, workers, nil)
	if err != nil {
		return err
	}
	defer pool.Close()
	in, err := inbox.New(pool, "bench", work, inbox.Config{Schema: db.schema, Ordering: inbox.Strict, Logger: silent()})
	if err != nil {
		return err
	}
	src := kafka.NewSource(
		kafka.SourceConfig{Group: args.Group, Topics: []string{args.Topic}, Logger: silent()},
		kgo.SeedBrokers(strings.Split(os.Getenv(brokersVariable), ",")...))
	return asChild(ctx, stdout, func(ctx context.Context) (int64, error) {
		err := in.Run(ctx, src)
		return in.Stats().Processed, err
	})
}
