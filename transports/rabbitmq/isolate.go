package rabbitmq

import (
	"context"
	"errors"
	"fmt"
	"strings"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/semel-go/semel/handler"
)

// smallPayload is a size that is assumed to be below the broker's max_message_size.
const smallPayload = 64 << 10

// isolation finds the message for which the broker closed a channel. The broker
// does not name it, so the unconfirmed messages are sent again one at a time.
//
// That can duplicate messages. The common cause is a payload above the broker's size limit. So a payload
// that is larger than smallPayload and than all confirmed ones is sent alone from the start.
//
// An isolation lasts across the channels of one connection. The [window] of each channel embeds it.
type isolation struct {
	// alone holds the messages to send one at a time, oldest first.
	alone []*outgoing

	// safeSize is the size of the largest payload that needs no isolation.
	safeSize int

	// rejected is set if the broker closed the last channel because of a message.
	rejected bool
}

// publish publishes on conn. If a message caused the channel to close, publish
// opens a new one without backoff.
func (p *Publisher) publish(ctx context.Context, conn *connection, setHealthy func(State)) error {
	iso := &isolation{safeSize: smallPayload}
	for {
		iso.rejected = false
		err := p.publishOnChannel(ctx, conn, iso, setHealthy)
		if iso.rejected && ctx.Err() == nil {
			p.status.failed(err)
			continue
		}
		for _, out := range iso.alone {
			out.result <- handler.Unavailable(errors.Join(errConnectionLost, err))
		}
		return err
	}
}

// accept sends an offered message, or queues it to be sent alone.
func (w *window) accept(out *outgoing) error {
	if out.isTrial { // it tests a route whose confirms were overdue, on a channel of its own: see [silentRoutes]
		w.startTrial(out)
		return nil
	}
	if len(out.message.Body) > w.safeSize {
		w.alone = append(w.alone, out)
		return nil
	}
	return w.send(out)
}

// sendAlone sends the next isolated message if no other is unconfirmed.
func (w *window) sendAlone() error {
	for len(w.alone) > 0 && len(w.pending) == 0 && !w.ch.IsClosed() {
		out := w.alone[0]
		w.alone[0] = nil
		w.alone = w.alone[1:]
		out.isolated = true
		if err := w.send(out); err != nil {
			return err
		}
	}
	return nil
}

// isolating reports whether new messages must wait for an isolated one.
func (w *window) isolating() bool {
	return len(w.alone) > 0 || len(w.pending) > 0 && w.pending[0].isolated
}

// interrupted fails or resends a message that was unconfirmed when its channel
// closed.
func (w *window) interrupted(out *outgoing) {
	err := w.ch.err
	if !causedByMessage(err) {
		out.result <- handler.Unavailable(fmt.Errorf("%w: %w", errConnectionLost, err))
		return
	}
	w.rejected = true
	switch {
	case refuses(err, out.exchange): // the broker's error names this message's exchange
		out.result <- w.refuse(out.exchange, err)
	case !out.isolated: // any of the unconfirmed messages may be the cause
		w.resend = append(w.resend, out)
	case hasCode(err, amqp.ContentTooLarge) || strings.HasPrefix(preconditionReason(err), "message size "):
		out.result <- handler.Permanent(fmt.Errorf("%w for the broker's max_message_size: %w", handler.ErrPayloadTooLarge, err))
	default:
		out.result <- fmt.Errorf("%w: %w", ErrMessageRefused, err)
	}
}

// causedByMessage reports whether the broker closed a channel with err because of
// a message that was published on it.
func causedByMessage(err error) bool {
	return hasCode(err, amqp.PreconditionFailed) || hasCode(err, amqp.AccessRefused) ||
		hasCode(err, amqp.NotFound) || hasCode(err, amqp.ContentTooLarge)
}
