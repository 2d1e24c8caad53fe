package jetstream

import (
	"bytes"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/leasing"
	"github.com/semel-go/semel/internal/pace"
)

const (
	// offerEvery is the time between two offers of a message that the sink has returned.
	offerEvery = 200 * time.Millisecond

	// patience is how long a shutdown keeps offering messages to a sink that neither runs nor settles any.
	patience = 3 * time.Second
)

// keeper holds the messages near the consumer's MaxDeliver. A release would use one of their last deliveries, and
// the next replica may be stopping too. So the keeper offers each one until the sink settles it: also during a pause,
// after a return, and during the shutdown. Only [keeper.drain] gives up.
//
// A returned message loses its place. That breaks no order, because an ordered consumer delivers one message at a time.
type keeper struct {
	sink   handler.Sink
	holder *leasing.Holder

	// stopping is closed when the run's context ends.
	stopping <-chan struct{}

	// hold gives a message a lease of its own. Only the run's goroutine calls it.
	hold func(*lease, leasing.Received)

	// giveUp ends the offers.
	giveUp func()

	// running counts the unanswered deliveries that were offered before the shutdown.
	running atomic.Int64

	// hasSettled is set by each settled delivery.
	hasSettled atomic.Bool

	// offering counts the goroutines of [keeper.offerAgain].
	offering sync.WaitGroup
}

// newKeeper returns a keeper for the run with ctx. Its offers outlast ctx.
func newKeeper(ctx context.Context, config leasing.Config) *keeper {
	keeping, giveUp := context.WithCancel(context.WithoutCancel(ctx))
	k := &keeper{sink: config.Sink, stopping: ctx.Done(), giveUp: giveUp}
	config.Sink, config.Gate = k, new(leasing.Gate)
	k.holder = leasing.NewHolder(config)
	var taken <-chan struct{} // closed when the sink has taken all messages so far
	k.hold = func(l *lease, m leasing.Received) {
		taken = k.holder.Hold(keeping, leasing.Batch{Broker: l, Messages: []leasing.Received{m}, After: taken})
	}
	return k
}

// Deliver offers a copy of d to the sink, and offers another if the sink returns that.
func (k *keeper) Deliver(ctx context.Context, d *handler.Delivery) error {
	var weight int64 = 1
	select {
	case <-k.stopping: // a sink that takes and returns a message again and again must not prolong the shutdown
		weight = 0
	default:
	}
	offered := *d
	offered.Message = clone(d.Message)
	offered.Settled = func() {
		k.hasSettled.Store(true)
		k.running.Add(-weight)
		d.Settled()
	}
	offered.Returned = func(error) {
		k.running.Add(-weight)
		k.offering.Go(func() { k.offerAgain(ctx, d) })
	}
	if err := k.sink.Deliver(ctx, &offered); err != nil {
		return err
	}
	k.running.Add(weight)
	return nil
}

func (k *keeper) offerAgain(ctx context.Context, d *handler.Delivery) {
	for pace.Sleep(offerEvery, ctx.Done()) {
		if k.Deliver(ctx, d) == nil {
			return
		}
	}
	d.Returned(ctx.Err())
}

// drain waits until the keeper has no messages. When its patience ends, it releases those that the sink has not taken.
func (k *keeper) drain() {
	defer k.offering.Wait()
	drained := make(chan struct{})
	go func() {
		defer close(drained)
		k.holder.Drain()
	}()
	for busyAt := time.Now(); time.Since(busyAt) < patience && pace.Sleep(offerEvery, drained); {
		if k.hasSettled.Swap(false) || k.running.Load() > 0 {
			busyAt = time.Now()
		}
	}
	k.giveUp()
	<-drained
}

// clone returns a copy of msg that a sink may change.
func clone(msg *handler.Message) *handler.Message {
	c := *msg
	c.Key, c.Payload, c.Headers = bytes.Clone(c.Key), bytes.Clone(c.Payload), slices.Clone(c.Headers)
	for i, h := range c.Headers {
		c.Headers[i].Value = bytes.Clone(h.Value)
	}
	return &c
}
