package rabbitmq

import (
	"context"
	"errors"
	"log/slog"
	"reflect"
	"sync/atomic"

	amqp "github.com/rabbitmq/amqp091-go"
)

// This file deals with headers that do not fit into a frame.
//
// AMQP cannot split headers. RabbitMQ checks their size when it receives a message.
// Later it adds its own, such as x-death, and sends the result in one frame of any size.
// The client library closes the connection at such a frame. No consumer could then
// reject the message, and each reconnect would return all prefetched messages with it.

// maxIncomingFrame bounds the memory of one frame. It is the largest default of
// RabbitMQ's max_message_size, which bounds the headers that other protocols publish.
const maxIncomingFrame = 128 << 20

// errUnreadableHeaders is reported if the client library has closed the connection at a message.
var errUnreadableHeaders = errors.New("the client library cannot read the headers of a message")

// acceptLargeFrames raises the size up to which the client library reads frames. The size
// of the frames that it writes stays as negotiated.
//
// The library has no option for that, and the broker refuses to negotiate a larger size.
// So this function sets a private field. If a version of the library lacks the field,
// its limit stays, and the log reports errUnreadableHeaders.
func acceptLargeFrames(conn *amqp.Connection) {
	field := reflect.ValueOf(conn).Elem().FieldByName("maxFrameSize")
	if !field.IsValid() || field.Type() != reflect.TypeFor[atomic.Uint32]() {
		return
	}
	limit := (*atomic.Uint32)(field.Addr().UnsafePointer())
	if negotiated := limit.Load(); negotiated != 0 { // Zero means no limit.
		limit.Store(max(negotiated, maxIncomingFrame))
	}
}

// endedAtUnreadableFrame reports whether the client library has closed the connection
// because it could not read a frame.
func (c *connection) endedAtUnreadableFrame() bool {
	if !c.amqp.IsClosed() {
		return false
	}
	<-c.lost // c.err is complete only after this channel is closed

	// The library reports both an unreadable frame and a network error with the code FrameError. Only the
	// text of the cause tells them apart.
	e, ok := errors.AsType[*amqp.Error](c.err)
	return ok && !e.Server && (e.Reason == amqp.ErrSyntax.Error() || e.Reason == amqp.ErrFrameTooLarge.Error())
}

// maxHeaderSize returns how many bytes of headers surely fit into a frame, beside the message's other
// properties. If frames have no limit, FrameSize is 0, and so the result is negative.
func (c *connection) maxHeaderSize() int { return c.amqp.Config.FrameSize - otherProperties }

// warnOfLargeHeaders logs a delivery that other clients may be unable to read, at most
// once in logEvery.
func (c *consumer) warnOfLargeHeaders(ctx context.Context, conn *connection, d *amqp.Delivery) {
	size, limit := encodedSize(d.Headers), conn.maxHeaderSize()
	if limit < 0 || size <= limit || !c.largeHeadersLogged.DueEvery(logEvery) {
		return
	}
	c.config.Logger.LogAttrs(ctx, slog.LevelWarn, "message headers reach or exceed the frame size: delivered, but other clients may be unable to read it",
		slog.String("queue", c.config.Queue), slog.String("message_id", d.MessageId),
		slog.Int("header_bytes", size), slog.Int("frame_size", conn.amqp.Config.FrameSize))
}
