package rabbitmq

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/semel-go/semel/internal/control"
)

var errNoCount = errors.New("the source is not connected, or the broker has refused or not answered an earlier request")

// counter asks for the length of the queue on one connection.
type counter struct {
	conn *connection

	// busy is set while a request is unanswered. It stays set after a refusal.
	busy atomic.Bool
}

// Backlog returns the number of ready messages, by the queue's name. It does not count
// unacknowledged ones. It returns an error unless the source is connected. After the
// broker has refused the request, it asks again only on a new connection.
//
// The inbox records the result; see package story.
func (s *Source) Backlog(ctx context.Context) (map[string]int64, error) {
	if stats := s.status.snapshot(); stats.State == Connecting && stats.LastError != nil {
		return nil, &control.SourceDownError{Err: fmt.Errorf("queue %q is not connected: %w", s.config.Queue, stats.LastError)}
	}
	type answer struct {
		ready int
		err   error
	}
	answered := make(chan answer, 1) // the request may outlast ctx
	c := s.counter.Load()
	acquired := c != nil && !c.busy.Swap(true)
	if !acquired {
		answered <- answer{err: errNoCount}
	} else {
		go func() {
			ready, err := c.count(s.config.Queue)
			c.busy.Store(hasCode(err, amqp.AccessRefused))
			answered <- answer{ready, err}
		}()
	}
	var a answer
	select {
	case a = <-answered:
	case <-ctx.Done():
		a.err = ctx.Err()
	}
	if a.err != nil {
		return nil, fmt.Errorf("count the messages of queue %q: %w", s.config.Queue, a.err)
	}
	return map[string]int64{s.config.Queue: int64(a.ready)}, nil
}

// count avoids [connection.do], because a slow answer must not close the consumer's
// connection. It returns at the latest when the connection ends.
func (c *counter) count(queue string) (int, error) {
	ch, err := c.conn.amqp.Channel()
	if err != nil {
		return 0, err
	}
	defer func() { _ = ch.Close() }()
	q, err := ch.QueueDeclarePassive(queue, false, false, false, false, nil)
	return q.Messages, err
}
