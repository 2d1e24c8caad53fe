package rabbitmq

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/pace"
)

var _ handler.BacklogSource = (*Source)(nil)

var (
	errNoCount = errors.New("the source is not connected, or the broker has refused or not responded to an earlier request")

	errNoLeader = errors.New("the broker does not count this consumer, so the queue probably has no leader: check that most of its nodes are running")
)

// registration is a consumer that the broker has accepted.
type registration struct {
	queue  string
	log    *slog.Logger
	logged pace.Throttle

	// wasUncounted is set if the broker's last answer had no consumers.
	wasUncounted atomic.Bool
}

// checkCount returns an error if the broker has counted no consumers. A quorum queue without a leader cancels
// no consumer, and answers that it has neither messages nor consumers. So does a busy leader, so only a second
// such answer is an outage.
func (r *registration) checkCount(ctx context.Context, consumers int) error {
	switch wasUncounted := r.wasUncounted.Swap(consumers == 0); {
	case consumers > 0:
		return nil
	case !wasUncounted:
		return errNoLeader
	}
	if r.logged.Due() {
		r.log.WarnContext(ctx, "the queue cannot be read; waiting", slog.String("queue", r.queue), slog.Any("error", errNoLeader))
	}
	return handler.BrokerDown(errNoLeader)
}

// counter asks for the numbers of messages and consumers of a queue, on one connection.
type counter struct {
	conn *connection

	// count asks nothing while a request is unanswered, and nothing more once the broker has refused access.
	isAsking, isRefused atomic.Bool
}

// Backlog returns the number of ready messages, by the queue's name. It does not count
// unacknowledged ones. It returns an error unless the source is connected. After the
// broker has refused the request, it asks again only on a new connection. It returns a
// [handler.BrokerDown] while the source cannot connect, or its quorum queue has no leader.
//
// The inbox records the result for the console and semel status.
func (s *Source) Backlog(ctx context.Context) (map[string]int64, error) {
	if stats := s.status.snapshot(); stats.State == Connecting && stats.LastError != nil {
		return nil, handler.BrokerDown(fmt.Errorf("queue %q is not connected: %w", s.config.Queue, stats.LastError))
	}
	registered := s.registration.Load()
	q, err := s.counter.Load().count(ctx, s.config.Queue)
	if err != nil {
		return nil, fmt.Errorf("count the messages of queue %q: %w", s.config.Queue, err)
	}
	if registered != nil && registered == s.registration.Load() {
		if err := registered.checkCount(ctx, q.Consumers); err != nil {
			return nil, fmt.Errorf("read queue %q: %w", s.config.Queue, err)
		}
	}
	return map[string]int64{s.config.Queue: int64(q.Messages)}, nil
}

// count asks the broker for the queue's numbers. It avoids [connection.do], because a slow answer must
// not close the consumer's connection. A nil counter returns errNoCount.
func (c *counter) count(ctx context.Context, queue string) (amqp.Queue, error) {
	acquired := c != nil && !c.isRefused.Load() && !c.isAsking.Swap(true)
	if !acquired {
		return amqp.Queue{}, errNoCount
	}
	type answer struct {
		queue amqp.Queue
		err   error
	}
	answered := make(chan answer, 1) // the request may outlast ctx
	go func() {
		q, err := countQueue(c.conn, queue)
		if hasCode(err, amqp.AccessRefused) {
			c.isRefused.Store(true)
		}
		c.isAsking.Store(false)
		answered <- answer{q, err}
	}()
	select {
	case a := <-answered:
		return a.queue, a.err
	case <-ctx.Done():
		return amqp.Queue{}, ctx.Err()
	}
}

// countQueue reads the numbers of a queue with a passive declaration. It uses a channel of its own, because
// a refusal closes the channel. It has no timeout, and returns at the latest when the connection ends.
func countQueue(conn *connection, queue string) (amqp.Queue, error) {
	ch, err := conn.amqp.Channel()
	if err != nil {
		return amqp.Queue{}, err
	}
	defer func() { _ = ch.Close() }()
	return ch.QueueDeclarePassive(queue, false, false, false, false, nil)
}
