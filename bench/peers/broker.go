package main

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"runtime/pprof"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/handler"
)

// broker is the Kafka topic or the RabbitMQ queue of one round.
type broker interface {
	// publish returns when the broker has confirmed all of msgs. It is safe for concurrent use.
	publish(ctx context.Context, msgs []*handler.Message) error

	// source returns Semel's source, with its default settings.
	source() handler.Source

	// subscribe adds h to the router, so that h can run for 16 messages at once.
	// The caller must close the returned subscriber.
	subscribe(router *message.Router, h message.NoPublishHandlerFunc) (message.Subscriber, error)

	// remove deletes the topic or the queue, and closes the connection.
	remove(ctx context.Context) error
}

// openFunc creates an empty topic or queue.
type openFunc func(ctx context.Context) (broker, error)

// consumeFunc runs work once for each message of the broker. It returns nil after ctx has ended.
type consumeFunc func(ctx context.Context, db *database, from broker, work handler.Func) error

// consumeBacklog publishes at least n messages to a new topic or queue, and then runs the side's
// consumer until each message has had its effect.
func (l *load) consumeBacklog(ctx context.Context, n int) (result, error) {
	var from broker
	var err error
	// The separate label keeps the publishing out of the side's CPU profile.
	pprof.Do(ctx, pprof.Labels("side", "publisher"), func(ctx context.Context) {
		from, err = l.publishBacklog(ctx, n)
	})
	if err != nil {
		return result{}, err
	}
	runtime.GC()

	watch := &stopwatch{total: l.sent.Load(), runs: &l.db.handled}
	consumers, running := errgroup.WithContext(ctx)
	running, stop := context.WithCancel(running)
	consumers.Go(func() error {
		return l.side.consume(running, l.db, from, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
			watch.countRun()
			return bookPayload(ctx, tx, msg.Payload)
		})
	})
	_, _, err = l.awaitEffects(running)
	stop()
	if err := errors.Join(consumers.Wait(), err); err != nil {
		return result{}, fmt.Errorf("consume: %w", err)
	}

	// Counting again after the consumer has stopped also finds an effect that was doubled late.
	r, err := l.count(ctx)
	r.rate = watch.rate()
	return r, err
}

// publishBacklog begins the backlog with the duplicates of a warm-up, to expose a side that
// does not deduplicate. Closing the database removes the returned broker.
func (l *load) publishBacklog(ctx context.Context, n int) (broker, error) {
	to, err := l.side.open(ctx)
	if err != nil {
		return nil, err
	}
	l.db.stop = to.remove
	l.deliver = func(ctx context.Context, payments []payment) error {
		return to.publish(ctx, semelMessages(payments))
	}
	if err := sendFunc(l.warmUp).toAll(ctx); err != nil {
		return nil, err
	}
	return to, l.store(ctx, n)
}

// bookPayload is the business logic of every side that consumes from a broker.
func bookPayload(ctx context.Context, tx pgx.Tx, payload []byte) error {
	account, err := accountOf(payload)
	if err != nil {
		return err
	}
	_, err = tx.Exec(ctx, updateAccount, account)
	return err
}

// stopwatch times a backlog without its first and its last tenth. That leaves out the consumer's
// startup, and the end of the backlog, when some partitions are already empty.
type stopwatch struct {
	total int64         // total is the number of distinct messages.
	runs  *atomic.Int64 // runs counts the runs of the handler.

	began, ended time.Time
}

// countRun is safe for concurrent use.
func (s *stopwatch) countRun() {
	switch s.runs.Add(1) {
	case s.total / 10:
		s.began = time.Now()
	case s.total - s.total/10:
		s.ended = time.Now()
	}
}

// rate returns the messages per second, or 0 if the consumer stalled. Call it after the consumer
// has stopped. The handler runs again after a batch was rolled back, and those runs do not count.
func (s *stopwatch) rate() float64 {
	if s.ended.IsZero() {
		return 0
	}
	runsPerSecond := float64(s.total-s.total/10*2) / s.ended.Sub(s.began).Seconds()
	return runsPerSecond * float64(s.total) / float64(s.runs.Load())
}
