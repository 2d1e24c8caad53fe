package dlq

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/msgrow"
)

// Names of the headers of a dead letter that is published to a broker. Numbers
// are decimal, and times are RFC 3339 in UTC.
const (
	HeaderOriginalID         = "semel-original-id"
	HeaderOriginalType       = "semel-original-type"
	HeaderOriginalKey        = "semel-original-key"
	HeaderOriginalTopic      = "semel-original-topic"
	HeaderOriginalPartition  = "semel-original-partition"
	HeaderOriginalOffset     = "semel-original-offset"
	HeaderOriginalQueue      = "semel-original-queue"
	HeaderOriginalExchange   = "semel-original-exchange"
	HeaderOriginalRoutingKey = "semel-original-routing-key"
	HeaderConsumer           = "semel-consumer"
	HeaderReason             = "semel-reason"
	HeaderError              = "semel-error"
	HeaderAttempts           = "semel-attempts"
	HeaderFirstFailure       = "semel-first-failure"
	HeaderLastFailure        = "semel-last-failure"
	HeaderAltered            = "semel-altered"
)

// headerOriginal is the prefix of the headers that describe a message's origin.
const headerOriginal = "semel-original-"

// Size limits, so that a dead letter fits wherever its message did. maxFrame
// and maxRecord leave room for a publisher's additions.
const (
	// maxHeaderValue bounds each added value except the error.
	maxHeaderValue = 2 << 10

	// maxHeaders bounds all added headers together.
	maxHeaders = 32 << 10

	// maxFrame bounds all headers, because AMQP sends them in one frame.
	maxFrame = 128<<10 - 8<<10

	// maxRecord bounds headers, key and payload together. It follows Kafka's default limit.
	maxRecord = 1_000_000 - 8<<10

	// minHeaderError is the size that the error may have even if there is no room.
	minHeaderError = 256

	// headerOverhead is the size of a header's two lengths and its type.
	headerOverhead = 1 + 4 + 1
)

// WriteHeaders returns the headers for publishing the dead letter to a broker. They
// are the message's own headers, its origin and its failure. The headers in
// more are treated like those that Semel adds.
//
// A message from a dead letter topic keeps the headers for its origin and first
// failure. Semel's other headers are replaced. The error text is truncated so
// that the record fits. Other added values are truncated to 2 KB. A truncated
// value ends with its original length.
func (l *Letter) WriteHeaders(more ...handler.Header) handler.Headers {
	own := msgrow.WithoutAdded(l.Message.Headers) // the headers that the message arrived with
	deadLetteredBefore := slices.ContainsFunc(own, func(h handler.Header) bool {
		return h.Name == HeaderReason || strings.HasPrefix(h.Name, headerOriginal)
	})
	_, failedBefore := own.First(HeaderFirstFailure)

	var ours handler.Headers // the headers that Semel adds, except the error
	for _, h := range append(l.failureHeaders(), more...) {
		keepsOrigin := deadLetteredBefore && strings.HasPrefix(h.Name, headerOriginal)
		keepsFirstFailure := failedBefore && h.Name == HeaderFirstFailure
		if keepsOrigin || keepsFirstFailure {
			continue
		}
		h.Value = []byte(display.Shorten(string(h.Value), maxHeaderValue))
		ours = append(ours, h)
	}
	headers := make(handler.Headers, 0, len(own)+len(ours)+1)
	for _, h := range own {
		switch h.Name {
		case HeaderConsumer, HeaderReason, HeaderError, HeaderAttempts, HeaderLastFailure, HeaderAltered: // from an earlier failure
		default:
			headers = append(headers, h)
		}
	}
	headers = append(headers, ours...)

	// The error comes last, and gets the room that the three limits leave.
	room := min(maxHeaders-size(ours), maxFrame-size(headers), maxRecord-size(headers)-len(l.Message.Key)-len(l.Message.Payload))
	summary := display.Shorten(l.errorSummary(), max(room-headerOverhead-len(HeaderError), minHeaderError))
	return append(headers, handler.Header{Name: HeaderError, Value: []byte(summary)})
}

// failureHeaders returns the headers for origin and failure, except the error.
func (l *Letter) failureHeaders() handler.Headers {
	o := &l.Message.Origin
	var h handler.Headers
	add := func(name, value string) { h = append(h, handler.Header{Name: name, Value: []byte(value)}) }
	given := func(name, value string) {
		if value != "" {
			add(name, value)
		}
	}
	given(HeaderOriginalID, l.Message.ID)
	if o.Exchange != "" || o.RoutingKey != "" { // an AMQP message has at least one of them
		add(HeaderOriginalQueue, o.Topic)
		add(HeaderOriginalExchange, o.Exchange)
		add(HeaderOriginalRoutingKey, o.RoutingKey)
	} else {
		given(HeaderOriginalTopic, o.Topic)
		if o.Position != "" {
			add(HeaderOriginalPartition, strconv.FormatInt(int64(o.Partition), 10))
			add(HeaderOriginalOffset, strconv.FormatInt(o.Offset, 10))
		}
	}
	given(HeaderConsumer, l.Consumer)
	add(HeaderReason, string(l.Reason))
	add(HeaderAttempts, strconv.Itoa(l.Attempts))
	given(HeaderFirstFailure, timeText(l.FirstFailedAt))
	given(HeaderLastFailure, timeText(l.LastFailedAt))
	return h
}

// errorSummary joins the errors with newlines, omitting texts that it already
// contains.
func (l *Letter) errorSummary() string {
	var summary string
	for _, text := range l.Errors {
		switch {
		case summary == "":
			summary = text
		case !strings.Contains(summary, text):
			summary += "\n" + text
		}
	}
	return strings.ToValidUTF8(summary, "�")
}

// size estimates the bytes that headers need in a record or a frame.
func size(headers handler.Headers) int {
	n := 0
	for i := range headers {
		n += headerOverhead + len(headers[i].Name) + len(headers[i].Value)
	}
	return n
}

// timeText formats t for a header, or returns "" if it cannot. It uses the
// database's precision, so a loaded letter gives the same text.
func timeText(t time.Time) string {
	t = t.UTC().Truncate(time.Microsecond)
	if t.IsZero() || t.Year() < 0 || t.Year() > 9999 { // RFC 3339 has no other years
		return ""
	}
	return t.Format(time.RFC3339Nano)
}
