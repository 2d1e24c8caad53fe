package rabbitmq

import (
	"cmp"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokertime"
)

// message returns what arrived from queue. The properties that other clients
// use fill the fields first, then the headers what is still empty. It accepts
// whatever comes: what is missing stays empty, and the engine decides.
//
// A body is never nil: AMQP has no tombstones.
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
	if d.MessageId != "" && msg.ID != d.MessageId { // the headers may be copied from another message
		msg.ID, msg.AliasID = d.MessageId, msg.ID
		if brokertime.Plausible(d.Timestamp) && d.Timestamp.Unix() != msg.OccurredAt.Unix() {
			msg.OccurredAt = d.Timestamp.UTC()
		}
	}
	for m := msg; m != nil; m = m.Envelope {
		if m.OccurredAt.IsZero() && brokertime.Plausible(d.Timestamp) {
			m.OccurredAt = d.Timestamp.UTC() // last: it has whole seconds, the header has them exactly
		}
	}
	return msg
}

// publishing returns msg as it is sent. Id, type, correlation id and content
// type stand in a property, where other clients look, and in a header, which
// survives a hop through a transport without properties. What is too long for
// a property stands in the header alone.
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
		AppId:           takeProperty(table, HeaderAppID),
		ReplyTo:         takeProperty(table, HeaderReplyTo),
		DeliveryMode:    amqp.Persistent,
		Headers:         table,
		Body:            msg.Payload,
	}
	if msg.OccurredAt.Unix() > 0 { // the property is unsigned
		p.Timestamp = msg.OccurredAt
	}
	return p, nil
}

// property returns value if a short string can hold it, else nothing.
func property(value string) string {
	if len(value) > maxShortString {
		return ""
	}
	return value
}
