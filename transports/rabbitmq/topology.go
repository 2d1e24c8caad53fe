package rabbitmq

import (
	"context"
	"fmt"
	"sync"

	amqp "github.com/rabbitmq/amqp091-go"
)

// This file runs a publisher's Declare, and tells a relay if it conflicts with the broker's topology. The
// broker then answers with 406, and no retry succeeds until an operator has acted.
//
// Other refusals of Declare are no conflict: a missing queue, for example, may belong to a service that
// is about to start.

// declare runs Declare on a new channel.
func (p *Publisher) declare(ch *channel) error {
	if p.config.Declare == nil {
		return nil
	}
	err := ch.do("declare the publisher's topology", func() error { return p.config.Declare(ch.Channel) })
	if !ch.IsClosed() {
		return err
	}
	// The channel knows why it has closed, even if Declare has dropped or reworded that error.
	<-ch.lost
	if hasCode(ch.err, amqp.PreconditionFailed) {
		err = fmt.Errorf("PublisherConfig.Declare conflicts with an existing exchange or queue: %w: declare it as it exists, or use another name", ch.err)
		p.topology.setConflict(err)
	}
	return err
}

// checkTopology implements relayhint.KnownDestination.CheckTopology.
func (p *Publisher) checkTopology(ctx context.Context) error {
	p.start.Do(p.run)
	select {
	case <-p.topology.tried:
		return p.topology.lastConflict()
	case <-p.done:
	case <-ctx.Done():
	}
	return nil
}

// topology holds the broker's last answer to Declare. It is safe for concurrent use.
type topology struct {
	// tried is closed when a node has accepted a channel, or all nodes have failed. Until then a conflict does
	// not count, because the node that has reported it may have left its cluster.
	tried     chan struct{}
	markTried func()

	mu       sync.Mutex // guards conflict
	conflict error
}

func newTopology() *topology {
	tried := make(chan struct{})
	return &topology{tried: tried, markTried: sync.OnceFunc(func() { close(tried) })}
}

// accepted records that a channel is ready, which ends a conflict.
func (t *topology) accepted() {
	t.setConflict(nil)
	t.markTried()
}

func (t *topology) setConflict(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.conflict = err
}

func (t *topology) lastConflict() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.conflict
}
