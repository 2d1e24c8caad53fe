package rabbitmq

import (
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

// A queue that allows several active consumers promises no order. But if the source is its only reader, the
// broker keeps the order as long as the source gives unfinished messages back in the right way. This file
// chooses that way for a pause or a shutdown. The loops of [consumer.consume] call its functions.
//
// A classic queue puts each returned message back in its place. So all messages must have
// returned before the source consumes again.
//
// A quorum queue keeps messages in the order of their return, and without a delivery limit it puts a
// nacked one last. Cancelling a consumer also returns the messages that are on their way to it. So the
// source lets those arrive, cancels, and later closes the channel, which returns all in order. If the
// source stayed subscribed until then, it would fetch more messages, and their return would count
// against the delivery limit too.

// The limit of [consumer.awaitArrivals], and the time between its checks.
const (
	arrivalTimeout  = 2 * time.Second
	arrivalInterval = 10 * time.Millisecond
)

// resumesOnNewChannel reports whether the source must replace its channel after a pause, because new
// deliveries could overtake unanswered ones of the last subscription. The source cannot wait for the
// old deliveries instead. The inbox keeps them while a dependency in its Config.Gates is unavailable,
// and may need a new message to test that dependency.
func (c *consumer) resumesOnNewChannel(resp *responder) bool {
	if c.queue.kind != typeClassic || !resp.hasUnanswered() {
		return false
	}
	// This source is not subscribed now, so any consumer is another reader. Then there is no order to keep,
	// and closing the channel would give that reader copies of the messages that are still running here.
	return c.counts(resp.ch.conn).Consumers == 0
}

// returnsByClosing reports whether the source returns its messages by closing the channel, instead of
// with nacks. That applies to a quorum queue, if the source may keep its prefetched messages during a
// pause (cancelsToHold).
//
// From RabbitMQ 4.3, a closed channel counts against the delivery limit and a nack does not. The source uses
// nacks there, because a dropped message is worse than a changed order. The test for 3.0 rules out a broker
// that is not RabbitMQ, or whose version is unknown.
func (c *consumer) returnsByClosing(conn *connection) bool {
	return c.cancelsToHold() && conn.isAtLeast(3, 0) && !conn.isAtLeast(4, 3)
}

// countArrivals passes on deliveries, and counts each in resp.arrived as soon as it arrives. awaitArrivals
// needs that count, because the client library does not say how many deliveries it has buffered. The caller
// must read the result until it is closed.
func countArrivals(deliveries <-chan amqp.Delivery, resp *responder, prefetch int) <-chan amqp.Delivery {
	counted := make(chan amqp.Delivery, prefetch)
	go func() {
		defer close(counted)
		for d := range deliveries {
			resp.arrived.Add(1)
			counted <- d
		}
	}()
	return counted
}

// awaitArrivals waits until no message is on its way to the only reader: its prefetch is
// full, or the queue is empty. It does not wait if the queue has other readers. The caller must withhold
// the acknowledgements, because each would let the broker send another message.
func (c *consumer) awaitArrivals(resp *responder, prefetch int) {
	deadline := time.Now().Add(arrivalTimeout)
	for resp.arrived.Load()-resp.answered.Load() < int64(prefetch) && time.Now().Before(deadline) {
		q := c.counts(resp.ch.conn)
		if q.Consumers != 1 || q.Messages == 0 {
			return
		}
		time.Sleep(arrivalInterval)
	}
}

// counts returns the numbers of the queue's consumers and ready messages. Without an answer, both are 0.
func (c *consumer) counts(conn *connection) (q amqp.Queue) {
	_ = conn.do("count the consumers", func() (err error) {
		q, err = countQueue(conn, c.config.Queue)
		return err
	})
	return q
}
