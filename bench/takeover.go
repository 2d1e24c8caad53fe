package main

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// killSpread covers an interval between two renewals or heartbeats. The kills are spread over
// it, because a takeover is longest just after one.
const killSpread = 4 * time.Second

// takeover measures the longest time from the kill of one of two replicas until the other has
// done its work. The rounds mostly wait, so they run at once, each in a schema of its own.
func takeover(p part) func(*bench, context.Context) (result, error) {
	return func(b *bench, ctx context.Context) (result, error) {
		seconds := make([]float64, b.rounds)
		group, ctx := errgroup.WithContext(ctx)
		group.SetLimit(5) // the server's connections and replication slots are limited
		for i := range seconds {
			group.Go(func() error {
				db, t, drop, err := newDatabaseAndTopic(ctx, 0)
				if err != nil {
					return err
				}
				defer drop()
				took, err := crash{db: db, topic: t, part: p}.measure(ctx, killSpread*time.Duration(i)/time.Duration(b.rounds))
				seconds[i] = took.Seconds()
				return err
			})
		}
		err := group.Wait()
		return result{value: slices.Max(seconds), digits: 1, details: []string{
			fmt.Sprintf("the longest of %d kills, min %.1f, median %.1f", b.rounds, slices.Min(seconds), median(seconds)),
		}}, err
	}
}

// crash is one round of a takeover. The victim is a child process, and this process survives.
type crash struct {
	db    *database
	topic *topic
	part  part
}

func (c crash) measure(ctx context.Context, delay time.Duration) (took time.Duration, err error) {
	var survivorWorks atomic.Bool
	r := replica{part: c.part, schema: c.db.schema, topic: c.topic.name, onWork: func(context.Context) { survivorWorks.Store(true) }}
	if err := c.addWork(ctx, replicaWorkers); err != nil {
		return 0, err
	}
	kill, err := r.startChild(ctx)
	if err != nil {
		return 0, err
	}
	defer kill()
	err = r.run(ctx, func(ctx context.Context, _ *semel.Service) error {
		if err := c.awaitDivision(ctx, &survivorWorks); err != nil {
			return err
		}
		if err := pause(ctx, delay); err != nil {
			return err
		}
		killed := time.Now()
		defer func() { took = time.Since(killed) }()
		kill()
		if err := c.addWork(ctx, 50); err != nil { // enough to reach the victim's partitions and shards
			return err
		}
		return c.awaitAllWork(ctx)
	})
	return took, err
}

// awaitDivision returns when the survivor has its share of the partitions or shards.
func (c crash) awaitDivision(ctx context.Context, survivorWorks *atomic.Bool) error {
	switch {
	case c.part.isRelay():
		return c.db.awaitTwoRelays(ctx)
	case c.part == kafkaPartitions:
		return until(ctx, func() (bool, error) { return survivorWorks.Load(), c.addWork(ctx, 1) })
	}
	return nil
}

func (c crash) addWork(ctx context.Context, n int) error {
	if c.part.isRelay() {
		return c.db.writeEvents(ctx, n, payloadBytes)
	}
	c.db.expected.Add(int64(n))
	if c.part == kafkaPartitions {
		return c.topic.publish(ctx, newMessages(n))
	}
	in, err := c.db.inbox(c.db.pool, "bench", work)
	if err != nil {
		return err
	}
	add := expect(handler.Stored, in.Store)
	if c.part == dueTimers {
		add = c.db.inTransaction(func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
			return inbox.NewTimers(c.db.schema, "bench").Set(ctx, tx, inbox.Timer{ID: msg.ID, Type: msg.Type, After: time.Millisecond})
		})
	}
	_, err = handleAll(ctx, 1, newMessages(n), add)
	return err
}

func (c crash) awaitAllWork(ctx context.Context) error {
	if c.part.isRelay() {
		return c.db.awaitTrue(ctx, `SELECT NOT EXISTS (SELECT FROM outbox WHERE published_at IS NULL)`)
	}
	return c.db.awaitTrue(ctx, fmt.Sprintf(`SELECT balance >= %d FROM accounts WHERE id = 1`, c.db.expected.Load()))
}
