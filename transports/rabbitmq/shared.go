package rabbitmq

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/semel-go/semel/internal/control"
)

// A source that keeps order must be the only active consumer of its queue. This file refuses a shared
// queue, which is one that allows several active consumers. If the queue's arguments cannot be read,
// the queue is "unverified": the source consumes it anyway, and watches for competing consumers where
// it can.

// competitionInterval is the time between two counts of an unverified queue's consumers.
const competitionInterval = 10 * time.Second

// errCompeting is the cause in the alarm of [consumer.watchCompetition].
var errCompeting = errors.New("the queue has several active consumers: recreate it with " + argSingleActive +
	", and set SourceConfig.SingleActiveConsumer in all processes")

// sharedCheck is the state of refuseShared within one Run.
type sharedCheck struct {
	// whileWaiting is set once the queue was inspected while another consumer had
	// it.
	whileWaiting bool

	// unverified is set if the last inspection has failed, and the broker is not known to enforce a single
	// consumer. warned is set once the source has logged that.
	unverified, warned bool
}

// refuseShared returns an error if the queue allows competing consumers. Otherwise it returns
// registered, which is the error of registering the consumer, or nil.
//
// It runs after the registration, because the queue cannot be replaced unnoticed from then on: deleting it
// cancels the consumer. While an exclusive source waits for another consumer to leave the queue (errOccupied),
// refuseShared checks only once, to detect a configuration that can never work.
func (c *consumer) refuseShared(ctx context.Context, conn *connection, registered error) error {
	if errors.Is(registered, errOccupied) {
		if c.shared.whileWaiting {
			return registered
		}
		c.shared.whileWaiting = true
	} else if registered != nil {
		return registered
	}
	q := newInspection(conn, c.config.Queue)
	err := q.inspectConsumerMode()
	switch {
	case conn.amqp.IsClosed():
		return fmt.Errorf("check that the queue has a single consumer: %v", err) //nolint:errorlint // must not be classified as a refusal
	case errors.Is(err, errNoQueue): // the queue was deleted meanwhile, which also cancels a registered consumer
		return registered
	case err != nil:
		c.trustConfig(ctx, conn, err)
	default:
		c.shared.unverified = false
		c.queue.lacksMaxPriority = !q.has(argMaxPriority)
		if err := q.checkConsumerMode(c.config); err != nil {
			return err
		}
	}
	return registered
}

// trustConfig records that the queue could not be inspected, and warns once. It does not
// refuse the queue: an inspection needs the configure permission, and the read permission must be enough
// to consume.
func (c *consumer) trustConfig(ctx context.Context, conn *connection, cause error) {
	brokerEnforces := c.config.Exclusive && c.queue.kind == typeClassic
	c.shared.unverified = !brokerEnforces
	if c.shared.unverified && !c.shared.warned {
		c.shared.warned = true
		c.config.Logger.LogAttrs(ctx, slog.LevelWarn, "order is unverified: check the queue with `semel doctor -queues`",
			slog.String("queue", c.config.Queue), slog.String("broker", conn.node.name), slog.Any("error", cause))
	}
}

// watchCompetition keeps an alarm raised while an unverified queue has several active consumers,
// until the caller calls stop. It can watch only a quorum queue, whose count of consumers leaves out those
// that wait as standbys. The count of a classic queue includes them.
func (c *consumer) watchCompetition(ctx context.Context, conn *connection) (stop func()) {
	if !c.shared.unverified || c.queue.kind != typeQuorum {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		counts := &counter{conn: conn}
		for c.awaitConsumers(ctx, counts, func(n int) bool { return n > 1 }) {
			c.config.Logger.LogAttrs(ctx, slog.LevelError, "competing consumers break the order",
				slog.String("queue", c.config.Queue), slog.Any("error", errCompeting))
			end := control.AlarmUnordered(ctx, "queue "+c.config.Queue, errCompeting)
			c.awaitConsumers(ctx, counts, func(n int) bool { return n <= 1 })
			end()
		}
	})
	return func() {
		cancel()
		watching.Wait()
	}
}

// awaitConsumers waits until the number of consumers matches. It returns false if ctx ends first.
func (c *consumer) awaitConsumers(ctx context.Context, counts *counter, matches func(int) bool) bool {
	for ctx.Err() == nil {
		q, err := counts.count(ctx, c.config.Queue)
		if err == nil && matches(q.Consumers) {
			return true
		}
		select {
		case <-time.After(competitionInterval):
		case <-ctx.Done():
		}
	}
	return false
}

// inspectConsumerMode reads the arguments that decide the order of deliveries.
func (i *inspection) inspectConsumerMode() error {
	return i.discover(argSingleActive, argQueueType, argMaxPriority)
}

// checkConsumerMode returns an error if the queue does not match config.
func (i *inspection) checkConsumerMode(config SourceConfig) error {
	kind, single := i.found[argQueueType], i.found[argSingleActive] == true
	switch {
	case config.SingleActiveConsumer && !single:
		return fmt.Errorf("%w: it was declared without %s, so it allows competing consumers: "+
			"recreate it with that argument set to true, or, if it is a classic queue, set Exclusive instead of SingleActiveConsumer", errShared, argSingleActive)
	case config.Exclusive && single:
		return fmt.Errorf("%w: it was declared with %s and refuses exclusive consumers: set SingleActiveConsumer instead of Exclusive", errShared, argSingleActive)
	case config.Exclusive && kind != nil && kind != typeClassic:
		return fmt.Errorf("%w: a %v queue does not enforce exclusive consumers: "+
			"recreate it with %s, and set SingleActiveConsumer instead of Exclusive", errShared, kind, argSingleActive)
	default:
		return nil
	}
}
