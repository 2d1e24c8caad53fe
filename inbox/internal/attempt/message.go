package attempt

import (
	"slices"

	"github.com/semel-go/semel/handler"
)

// ownMessage returns the attempt's copy of the message, which Prepare and the handler share.
// They may change it: a retry and a dead letter use the original. A duplicate needs no copy.
func (p *part) ownMessage() *handler.Message {
	if p.cause.Message == nil {
		p.own = copyMessage(p.Message)
		p.cause.Message = &p.own
	}
	return p.cause.Message
}

// copyMessage copies the bytes too, because a handler may decrypt or unescape them in place.
func copyMessage(original *handler.Message) handler.Message {
	size := len(original.Key) + len(original.Payload) + len(original.Stable)
	for _, header := range original.Headers {
		size += len(header.Value)
	}
	buffer := make([]byte, 0, size) // one allocation holds all bytes
	own := func(b []byte) []byte {
		if b == nil { // nil differs from empty
			return nil
		}
		start := len(buffer)
		buffer = append(buffer, b...)
		return slices.Clip(buffer[start:]) // an append must not overwrite the next field
	}

	msg := *original
	msg.Key, msg.Payload, msg.Stable = own(msg.Key), own(msg.Payload), own(msg.Stable)
	msg.Headers = slices.Clone(msg.Headers)
	for i := range msg.Headers {
		msg.Headers[i].Value = own(msg.Headers[i].Value)
	}
	if msg.Envelope != nil {
		msg.Envelope = new(copyMessage(msg.Envelope))
	}
	return msg
}
