package relay

import (
	"context"
	"errors"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/msgrow"
)

// undecodedError reports that a payload cannot be decoded. It is not evidence
// of a broker outage.
type undecodedError struct{ err error }

func (e *undecodedError) Error() string { return e.err.Error() }
func (e *undecodedError) Unwrap() error { return e.err }

func isUndecoded(err error) bool { return errors.As(err, new(*undecodedError)) }

// lacksKey reports whether a payload cannot be decoded because its encryption key is temporarily unavailable.
func lacksKey(err error) bool { return isUndecoded(err) && msgrow.IsAway(err) }

// decode decodes a payload that the writer's codec has encoded, for example by encrypting it. The sender
// calls it before the validator and the publisher see the message.
func (e *event) decode(ctx context.Context, codec handler.Codec) error {
	if !e.encoded.Encoded {
		return nil
	}
	payload, err := e.encoded.Decode(ctx, codec)
	if err != nil {
		return &undecodedError{err}
	}

	// So far e.msg points to e.plain, the message as it was read. Both e.plain and e.encoded refer to the
	// encoded payload. They are cleared to free its memory, and e.msg gets a copy with the decoded payload.
	msg := *e.msg
	msg.Payload = payload
	e.msg, e.encoded, e.plain = &msg, msgrow.Payload{}, handler.Message{}
	return nil
}
