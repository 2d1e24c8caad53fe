package rabbitmq

import amqp "github.com/rabbitmq/amqp091-go"

// An ordinary queue promises no order. But if the source is its only reader, the broker keeps
// the order as long as messages return in the right way. This file chooses that way.
//
// A classic queue puts each returned message back in its place. So all messages must have
// returned before the source consumes again.
//
// A quorum queue keeps messages in the order of their return, and without a delivery limit it puts
// a nacked one last. Cancelling a consumer also returns the messages that are on their way to it.
// Only closing the channel returns all messages in their order.

// resumesOnNewChannel reports whether new deliveries could overtake unanswered ones of the last
// subscription. Waiting for those could take for ever: a closed gate keeps them, and may need
// another message for its trial.
func (c *consumer) resumesOnNewChannel(resp *responder) bool {
	if c.queue.kind != typeClassic || !resp.hasUnanswered() {
		return false
	}
	// With other readers there is no order to keep, and they would get copies of running messages.
	return c.counts(resp.ch.conn).Consumers == 0
}

// returnsByClosing reports whether a subscription ends without nacks. From RabbitMQ 4.3, a closed
// channel counts against the delivery limit and a nack does not. The message then matters
// more than its order.
func (c *consumer) returnsByClosing(conn *connection) bool {
	return c.mayCancelToHold() && conn.isAtLeast(3, 0) && !conn.isAtLeast(4, 3)
}

// staysToHold reports whether the consumer stays registered during a hold. On an empty queue
// it would collect new messages, and the hold's expiry would count against their delivery limit.
func (c *consumer) staysToHold(conn *connection) bool {
	if !c.returnsByClosing(conn) {
		return false
	}
	q := c.counts(conn)
	return q.Consumers == 1 && (q.Messages > 0 || c.queue.unlimited)
}

// staysToClose reports whether the consumer stays registered until its channel closes.
// Beside other consumers it would only keep new messages from them.
func (c *consumer) staysToClose(conn *connection) bool {
	return c.counts(conn).Consumers == 1
}

// counts returns the numbers of the queue's consumers and ready messages. Without an answer, both are 0.
func (c *consumer) counts(conn *connection) (q amqp.Queue) {
	_ = conn.do("count the consumers", func() (err error) {
		q, err = countQueue(conn, c.config.Queue)
		return err
	})
	return q
}
