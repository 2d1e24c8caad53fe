package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/transports/memory"
)

// poisonEvery is the number of messages per failing message.
const poisonEvery = 100

// poisonType is the type of the failing messages.
const poisonType = "payment.poison"

// waitingAhead is the number of messages that wait in the queue.
const waitingAhead = 2000

var errPoison = errors.New("poison message")

// poison compares the rate of healthy messages with and without 1% of permanently failing messages. Each
// side is a consumer of its own.
func (b *bench) poison(ctx context.Context) (result, error) {
	db, err := newDatabase(ctx, workers)
	if err != nil {
		return result{}, err
	}
	defer db.drop()
	booked := func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.Type == poisonType {
			return handler.Permanent(errPoison)
		}
		return work(ctx, tx, msg)
	}
	failing, err := db.inbox(db.pool, "failing", booked)
	if err != nil {
		return result{}, err
	}
	healthy, err := db.inbox(db.pool, "healthy", booked)
	if err != nil {
		return result{}, err
	}
	with := side{"one in a hundred fails", func(ctx context.Context) (float64, error) { return b.healthyRate(ctx, failing, poisonEvery) }}
	without := side{"none fails", func(ctx context.Context) (float64, error) { return b.healthyRate(ctx, healthy, 0) }}
	r, err := b.compareWarm(ctx, ratio(rateFormat), with, without)
	stats := failing.Stats()
	r.details = append(r.details, fmt.Sprintf("rates count healthy messages; %d attempts failed, %d messages are dead", stats.FailedAttempts, stats.Dead))
	return r, err
}

// healthyRate runs a source for a round and returns the processed messages per
// second. If every is positive, one in that many messages fails.
func (b *bench) healthyRate(ctx context.Context, in *inbox.Inbox, every int) (float64, error) {
	ctx, stop := context.WithTimeout(ctx, b.round)
	defer stop()
	queue := memory.NewQueue("payments")
	ended := func() int64 {
		s := in.Stats()
		return s.Processed + s.Stored + s.Dead
	}
	before, began := in.Stats().Processed, time.Now()
	start := ended()
	feeding := make(chan struct{})
	go func() {
		defer close(feeding)
		for n := int64(1); ctx.Err() == nil; n++ {
			for n-(ended()-start) > waitingAhead && ctx.Err() == nil {
				time.Sleep(time.Millisecond)
			}
			msg := newMessage()
			if every > 0 && n%int64(every) == 0 {
				msg.Type, msg.Key = poisonType, []byte(msg.ID)
			}
			queue.Publish(ctx, []*handler.Message{msg})
		}
	}()
	err := in.Run(ctx, memory.NewSource(queue))
	took := time.Since(began)
	<-feeding
	return float64(in.Stats().Processed-before) / took.Seconds(), err
}
