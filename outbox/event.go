package outbox

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/google/uuid"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/msgrow"
)

// Bounds of an event.
const (
	// MaxName is the longest aggregate type, aggregate id, type or header name,
	// in bytes. It is the limit of AMQP.
	MaxName = 255

	// MaxPayload is the largest size of an event's payload and headers together, in bytes.
	// Brokers allow less by default.
	MaxPayload = 16 << 20
)

// ErrBadEvent is returned for an event that could never be published.
var ErrBadEvent = errors.New("unusable event")

// Event describes a change of an aggregate to other services. AggregateType,
// AggregateID and Type are required.
type Event struct {
	// ID is how consumers recognise duplicates: a UUID in lower case, canonical
	// form. Defaults to a new one, see [NewID]. If the database loses commits, as it can in a failover,
	// a handler may run again. It then writes another id, unless it derives ID from
	// [handler.Cause.MessageID].
	ID string

	// AggregateType is the kind of aggregate, such as "order". By default it
	// selects the topic or exchange.
	AggregateType string

	// AggregateID identifies the aggregate. It is the ordering key on the
	// broker.
	AggregateID string

	// Type is the kind of event, such as "OrderPaid".
	Type string

	// Version is the aggregate's sequence number, assigned by the writer. It is
	// sent as the message-version header. Zero means none, and such an event fails in a consumer's
	// version guard. To count from 0, add that header with the value "0" to Headers.
	Version int64

	// Payload is the body. Nil is a tombstone on Kafka, else the same as empty.
	Payload []byte

	// ContentType is the media type of Payload.
	ContentType string

	// OccurredAt is the time of the event. If it is zero, the relay sends the
	// time of the write.
	OccurredAt time.Time

	// CorrelationID, CausationID and Source have defaults inside a handler.
	// CausationID is then the handled message's id, and Source is the consumer's
	// name. CorrelationID is that of the handled message, or else its id.
	CorrelationID, CausationID, Source string

	// Headers are sent with the event. The handled message's trace context
	// (traceparent, tracestate) is inherited unless it is set here. An invalid
	// inherited traceparent is dropped, and an inherited tracestate is cut to
	// 512 characters by whole entries. See also [handler.Cause.Trace].
	Headers handler.Headers
}

// NewID returns an id for an event: a UUID of version 7, so that ids of later
// events are higher. It is safe for concurrent use.
func NewID() string { return uuid.Must(uuid.NewV7()).String() }

// check returns an error wrapping [ErrBadEvent] that lists all invalid fields.
func (e *Event) check() error {
	var errs []error
	for _, f := range [...]struct {
		field, value string
		required     bool
	}{
		{"AggregateType", e.AggregateType, true},
		{"AggregateID", e.AggregateID, true},
		{"Type", e.Type, true},
		{"ContentType", e.ContentType, false},
		{"CorrelationID", e.CorrelationID, false},
		{"CausationID", e.CausationID, false},
		{"Source", e.Source, false},
	} {
		errs = append(errs, checkText(f.field, f.value, f.required))
	}
	headerBytes := 0
	for i, h := range e.Headers {
		headerBytes += len(h.Name) + len(h.Value)
		errs = append(errs, checkText(fmt.Sprintf("name of header %d", i+1), h.Name, true))
	}
	if id, err := uuid.Parse(e.ID); err != nil || id.String() != e.ID {
		errs = append(errs, fmt.Errorf("ID %.64q is not a UUID in canonical lower case: leave it empty, or use NewID", e.ID))
	}
	if size := len(e.Payload); size+headerBytes > MaxPayload {
		errs = append(errs, fmt.Errorf("payload has %d bytes and headers have %d, at most %d are allowed together: store the data elsewhere and send a reference",
			size, headerBytes, MaxPayload))
	}
	if year := e.OccurredAt.UTC().Year(); year < 0 || year > 9999 {
		errs = append(errs, fmt.Errorf("OccurredAt is in the year %d", year))
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("%w: %w", ErrBadEvent, err)
	}
	return nil
}

func checkText(field, value string, required bool) error {
	switch {
	case required && strings.TrimSpace(value) == "":
		return fmt.Errorf("%s is empty", field)
	case len(value) > MaxName:
		return fmt.Errorf("%s has %d bytes, at most %d are allowed (it begins %.32q)", field, len(value), MaxName, value)
	case !utf8.ValidString(value) || strings.IndexByte(value, 0) >= 0:
		return fmt.Errorf("%s %.64q is not UTF-8 without NUL bytes", field, value)
	}
	return nil
}

// inherit fills the empty fields of e from the message being handled.
func (e *Event) inherit(by *handler.Cause) {
	if by == nil || by.Message == nil {
		return
	}
	msg := by.Message
	id := usableID(msg.ID)
	if msg.ID == "" && by.MessageID != uuid.Nil { // use the id under which the inbox has claimed the message
		id = uuid.UUID(by.MessageID).String()
	}
	e.CausationID = cmp.Or(e.CausationID, id)
	// A message without a correlation id began the conversation.
	e.CorrelationID = cmp.Or(e.CorrelationID, usableID(msg.CorrelationID), id)
	e.Source = cmp.Or(e.Source, by.Consumer)
	e.inheritTrace(msg.Headers, by.Trace)
}

// inheritTrace adds the valid part of a trace context to the event's headers. ofAttempt has the trace
// context of the handler's own attempt. Without one, the event inherits from received, the headers of the
// handled message. A header that the caller has set takes precedence. The caller's slice is not changed.
func (e *Event) inheritTrace(received, ofAttempt handler.Headers) {
	trace, altered := msgrow.Trace(received)
	if own, _ := msgrow.Trace(ofAttempt); own != nil {
		trace = own
	}
	if altered {
		// Trace has removed a part of the received trace context, such as an invalid traceparent or the end of a
		// long tracestate. If the handler has copied the received headers into the event, that part would still
		// be sent. So the copies are removed, and the loop below adds the valid trace context.
		e.Headers = withoutReceivedTrace(e.Headers, received)
	}
	for _, h := range trace {
		given := slices.IndexFunc(e.Headers, func(own handler.Header) bool { return strings.EqualFold(own.Name, h.Name) })
		switch {
		case given < 0:
			e.Headers = append(slices.Clip(e.Headers), h)
		case h.Name == handler.HeaderTraceparent && !sameTrace(e.Headers[given], h):
			// The caller has chosen another trace, to which the inherited tracestate does not belong.
			return
		}
	}
}

// withoutReceivedTrace returns a copy of headers without the trace headers that
// equal a received one.
func withoutReceivedTrace(headers, received handler.Headers) handler.Headers {
	return slices.DeleteFunc(slices.Clone(headers), func(h handler.Header) bool {
		isSame := func(r handler.Header) bool { return r.Name == h.Name && bytes.Equal(r.Value, h.Value) }
		return msgrow.IsTrace(h) && slices.ContainsFunc(received, isSame)
	})
}

// sameTrace reports whether two traceparent headers have the same trace id.
func sameTrace(a, b handler.Header) bool {
	return msgrow.TraceID(string(a.Value)) == msgrow.TraceID(string(b.Value))
}

// usableID returns a received id, or "" if it is not valid in an event. Invalid
// input must not make the write fail.
func usableID(id string) string {
	if checkText("", id, false) != nil {
		return ""
	}
	return id
}
