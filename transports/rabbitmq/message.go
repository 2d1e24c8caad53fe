package rabbitmq

import (
	"cmp"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/producers"
)

// message converts a delivery from queue. AMQP properties take precedence over
// headers. Missing fields stay empty, and the inbox validates the message.
//
// The payload is never nil, because AMQP has no tombstones.
func message(d *amqp.Delivery, queue string) *handler.Message {
	msg := &handler.Message{
		ID:            d.MessageId,
		Type:          d.Type,
		CorrelationID: d.CorrelationId,
		ContentType:   d.ContentType,
		Payload:       d.Body,
		Headers:       withProperties(tableHeaders(d.Headers), d),
		Origin: handler.Origin{
			Transport:   "rabbitmq",
			Topic:       queue,
			Exchange:    d.Exchange,
			RoutingKey:  d.RoutingKey,
			Redelivered: d.Redelivered,
		},
	}
	if msg.Payload == nil {
		msg.Payload = []byte{}
	}
	msg.ReadHeaders()

	// ReadHeaders prefers the header message-id to the property. If the two ids differ, the producer may have
	// copied its headers from another message, so the id and the time of the properties win. The header's id
	// is kept as a second id: see "Two ids" in the package comment. The header's time is kept if it is in the
	// same second as the property, which has only whole seconds.
	if d.MessageId != "" && msg.ID != d.MessageId {
		msg.ID, msg.AliasID = d.MessageId, msg.ID
		if producers.PlausibleTime(d.Timestamp) && d.Timestamp.Unix() != msg.OccurredAt.Unix() {
			msg.OccurredAt = d.Timestamp.UTC()
		}
	}

	// If ReadHeaders has unwrapped a CloudEvent, Envelope is the message as it arrived. Both need a time.
	for m := msg; m != nil; m = m.Envelope {
		if m.OccurredAt.IsZero() && producers.PlausibleTime(d.Timestamp) {
			m.OccurredAt = d.Timestamp.UTC() // a fallback, because the property has only whole seconds
		}
	}
	return msg
}

// publishing converts msg for sending. Id, type, correlation id and content
// type are set as both properties and headers. Other clients read the
// properties, and the headers survive transports without properties. A value
// that is too long for a property is sent only as a header.
func publishing(msg *handler.Message) (amqp.Publishing, error) {
	table, err := headersTable(msg.WriteHeaders())
	if err != nil {
		return amqp.Publishing{}, err
	}
	p := amqp.Publishing{
		MessageId:       property(msg.ID),
		Type:            property(msg.Type),
		CorrelationId:   property(msg.CorrelationID),
		ContentType:     cmp.Or(property(msg.ContentType), takeProperty(table, handler.HeaderContentType)),
		ContentEncoding: takeProperty(table, handler.HeaderContentEncoding),
		AppId:           takeProperty(table, headerAppID),
		ReplyTo:         takeProperty(table, headerReplyTo),
		DeliveryMode:    amqp.Persistent,
		Headers:         table,
		Body:            msg.Payload,
	}
	if msg.OccurredAt.Unix() > 0 { // the property is unsigned
		p.Timestamp = msg.OccurredAt
	}
	return p, nil
}

// property returns value if it fits in an AMQP property, which has at most 255 bytes, or "" otherwise.
func property(value string) string {
	if len(value) > maxShortString {
		return ""
	}
	return value
}
