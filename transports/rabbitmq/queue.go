package rabbitmq

import (
	"context"
	"fmt"
	"strings"

	amqp "github.com/rabbitmq/amqp091-go"
)

// The values of x-queue-type.
const (
	typeClassic = "classic"
	typeQuorum  = "quorum"
	typeStream  = "stream"
)

// queueInfo caches the properties of the source's queue.
type queueInfo struct {
	inspected     bool   // the broker was asked for the arguments
	typeChecked   bool   // the broker was asked for the type, see detectType
	kind          string // empty: unknown
	deliveryLimit int64  // as declared; 0: unknown
}

// mayCount reports whether the queue may count redeliveries.
func (q queueInfo) mayCount() bool { return q.kind != typeClassic }

// examine reads the type and the limits of the queue, and refuses a stream.
func (c *consumer) examine(ctx context.Context, conn *connection) error {
	if err := c.warnOfLimits(ctx, conn); err != nil {
		return err
	}
	if q := &c.queue; q.inspected && q.kind == "" && !q.typeChecked {
		q.typeChecked, q.kind = true, detectType(conn, c.config.Queue)
	}
	if c.queue.kind == typeStream {
		return ErrStream
	}
	return nil
}

// kind returns the type of a queue after a complete inspection.
func (i *inspection) kind() string {
	if kind, ok := i.found[argQueueType].(string); ok {
		return kind
	}
	if _, compared := i.found[argDeliveryLimit]; compared {
		return typeQuorum
	}
	return typeClassic
}

// detectType returns the type of a queue, or "" if it cannot be determined. It
// needs only the read permission. It requests a consumer that every type
// refuses: a stream needs a prefetch, and the others accept no offset.
func detectType(conn *connection, queue string) string {
	var major, minor int
	version, _ := conn.amqp.Properties["version"].(string)
	_, _ = fmt.Sscanf(version, "%d.%d", &major, &minor)
	if conn.amqp.Properties["product"] != "RabbitMQ" || major < 3 || major == 3 && minor < 10 {
		return "" // another broker might accept the consumer
	}
	ch, err := conn.channel()
	if err != nil {
		return ""
	}
	defer func() { _ = ch.do("close the channel", ch.Close) }()
	err = ch.do("detect the queue type", func() error {
		_, err := ch.Consume(queue, "semel asks", false, false, false, false, amqp.Table{"x-stream-offset": "next"})
		return err
	})
	// The code is the same for all types, so only the text tells them apart.
	switch reason := preconditionReason(err); {
	case strings.HasPrefix(reason, "consumer prefetch count is not set"):
		return typeStream
	case strings.HasSuffix(reason, " rabbit_quorum_queue"):
		return typeQuorum
	case strings.HasSuffix(reason, " rabbit_classic_queue"):
		return typeClassic
	default:
		return ""
	}
}
