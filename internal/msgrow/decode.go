package msgrow

import (
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/postgres/pgscan"
)

// Row receives the stored columns of a message. It can be reused for the next
// row.
type Row struct {
	message                                          handler.Message
	rawID                                            []byte
	messageText, messageType, correlation, causation pgtype.Text
	source, contentType, headerTags, altered         pgtype.Text
	transport, topic, position, exchange, routingKey pgtype.Text
	occurred, at                                     pgtype.Timestamptz
	partition                                        pgtype.Int4
	version, offset                                  pgtype.Int8
	headerNames                                      []string
	headerValues                                     [][]byte
}

// Targets resets r and returns the scan targets for the columns.
func (r *Row) Targets() []any {
	*r = Row{}
	m := &r.message
	return []any{
		&r.messageText, pgscan.Bytes(&r.rawID), &r.messageType, pgscan.Bytes(&m.Key), &r.version,
		&r.correlation, &r.causation, &r.source, &r.contentType, pgscan.Time(&r.occurred),
		pgscan.Bytes(&m.Payload), (*Names)(&r.headerNames), pgscan.BytesArray(&r.headerValues), &r.headerTags,
		&r.transport, &r.topic, &r.partition, &r.offset, &r.position,
		&r.exchange, &r.routingKey, pgscan.Time(&r.at), &m.Origin.Redelivered, &r.altered,
	}
}

// Message rebuilds the scanned message as it was received. The payload remains
// in its stored form: see [Row.Payload].
func (r *Row) Message() *handler.Message {
	undo := r.restorer()
	m := r.message
	m.ID = r.messageText.String
	if r.rawID != nil { // an id that is not valid text is stored as bytes
		m.ID = string(r.rawID)
	}
	m.Type = undo.text("message_type", r.messageType)
	m.Version = r.version.Int64
	m.CorrelationID = undo.text("correlation_id", r.correlation)
	m.CausationID = undo.text("causation_id", r.causation)
	m.Source = undo.text("source", r.source)
	m.ContentType = undo.text("content_type", r.contentType)
	m.OccurredAt = UTC(r.occurred)
	// Unmark removes the header that holds the codec's key id, which is no header of the message.
	_, names, values, tags := Unmark(r.headerNames, r.headerValues, r.headerTags.String)
	m.Headers = undo.headers(names, values, tags)
	m.Origin.Transport = undo.text("origin_transport", r.transport)
	m.Origin.Topic = undo.text("origin_topic", r.topic)
	m.Origin.Partition, m.Origin.Offset = r.partition.Int32, r.offset.Int64
	m.Origin.Position = undo.text("origin_position", r.position)
	m.Origin.Exchange = undo.text("origin_exchange", r.exchange)
	m.Origin.RoutingKey = undo.text("origin_routing_key", r.routingKey)
	m.Origin.Time = UTC(r.at)
	return &m
}

// Payload returns the scanned payload, not yet decoded.
func (r *Row) Payload() Payload {
	p, _, _, _ := Unmark(r.headerNames, r.headerValues, r.headerTags.String)
	p.Bytes = r.message.Payload
	return p
}

// Altered returns the changes that were needed to store the row.
func (r *Row) Altered() string { return r.altered.String }

// restorer holds the entries of a row's column altered, such as "message_type escaped": see
// [Alterations]. Its methods undo the escaping of the columns that it lists.
type restorer []string

func (r *Row) restorer() restorer { return strings.Split(r.altered.String, ", ") }

func (r restorer) text(column string, stored pgtype.Text) string {
	if slices.Contains(r, column+escaped) {
		return unescape(stored.String)
	}
	return stored.String
}

// headers rebuilds the headers from their arrays. A handwritten row may have
// arrays of different lengths or a NULL name. Missing elements are treated as
// unset.
func (r restorer) headers(names []string, headerValues [][]byte, tags string) handler.Headers {
	if names == nil {
		return nil
	}
	headers := zipHeaders(names, headerValues, tags)
	if slices.Contains(r, "header_names"+escaped) {
		for i := range headers {
			headers[i].Name = unescape(headers[i].Name)
		}
	}
	return headers
}

// UTC converts a scanned time to UTC. NULL becomes the zero time.
func UTC(t pgtype.Timestamptz) time.Time {
	if !t.Valid {
		return time.Time{}
	}
	return t.Time.UTC()
}

// PayloadSize returns the number of bytes of the payload, as it is stored.
func (r *Row) PayloadSize() int { return len(r.message.Payload) }
