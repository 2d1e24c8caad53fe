package handler

import (
	"strings"
	"time"
)

// Message is an event as a producer sent it. The same message may arrive many
// times; [Message.ID] identifies the duplicates.
//
// The zero value of every field but ID means "not provided".
type Message struct {
	// ID identifies the message among all messages of its consumer. It is the
	// producer's id, kept byte for byte; it may be any text of up to 255 bytes.
	//
	// It is empty if the producer sent none, even if the inbox identifies the message by its
	// position or by Config.ID. [Cause.MessageID] is always the id under which Semel records the
	// message.
	ID string

	// AliasID is a second id that the message carries and that differs from ID: on RabbitMQ, the
	// message-id header beside the message_id property. If the consumer has already recorded that
	// id, with the same or unknown content, the message becomes a dead letter. The field is not
	// stored.
	AliasID string

	// Type says what happened, for example "order.paid". A [Mux] routes by it.
	Type string

	// Key is the ordering key: a consumer never runs two handlers for the same key at the same
	// time, even in different processes. This guarantee does not cover prepare steps. At isolation
	// levels above READ COMMITTED, the second handler might not see the writes of the first. A
	// message with a nil or empty key waits for no other message. The inbox's Config.Key can
	// replace it.
	Key []byte

	// Version is the sequence number of the aggregate the message is about.
	Version int64

	// CorrelationID names the conversation the message belongs to.
	CorrelationID string

	// CausationID is the id of the message that caused this one.
	CausationID string

	// Source names the producer.
	Source string

	// ContentType is the media type of Payload.
	ContentType string

	// OccurredAt is the time of the event, according to the producer.
	OccurredAt time.Time

	// Payload is the body as received. Nil is a tombstone if the source supports
	// them (Kafka), and otherwise the same as empty. For an unwrapped CloudEvent
	// it is the event's data.
	Payload []byte

	// Stable is the part of Payload that is identical in every delivery of the
	// message. A source sets it if the producer changes the rest when resending.
	// Deliveries are compared by Stable, or by all of Payload if Stable is nil. The
	// field is not stored.
	Stable []byte

	// Variant names the shape of Payload if a producer sends one message in several shapes, such as
	// Stripe's API versions. Semel stores it with the processed id. A delivery in another variant
	// is a duplicate, not a mismatch. If either variant is empty, the payloads are compared. A
	// stored or replayed message has no Variant.
	Variant string

	// Envelope is the message as it arrived, if [Message.ReadHeaders] unwrapped a
	// structured CloudEvent. An inbox with Config.ID or BadIDPosition handles
	// Envelope instead of this message. An inbox also sets it for an event whose
	// headers have the prefix "ce-". The field is not stored.
	Envelope *Message

	// Headers are all received headers, including those that fill the fields
	// above.
	Headers Headers

	// Origin says where this delivery came from. It is zero for a message that
	// was handed to Semel directly.
	Origin Origin
}

// Origin is the place a delivery came from.
type Origin struct {
	// Transport is the kind of source: "kafka", "rabbitmq", "memory".
	Transport string

	// Topic is the topic or queue the message was taken from.
	Topic string

	// Partition and Offset locate the message in its topic, if the transport
	// supports that. They are meaningless if Position is empty.
	Partition int32
	Offset    int64

	// Position uniquely identifies the message's location in the source (Kafka:
	// topic id, partition, offset). It is the same for every redelivery and is
	// never reused. It is empty if the transport has no positions.
	Position string

	// Exchange and RoutingKey are how a RabbitMQ message reached its queue.
	Exchange   string
	RoutingKey string

	// Time is the broker's time of the message (Kafka: the record's
	// timestamp). Zero where the transport has none.
	Time time.Time

	// Redelivered reports whether the transport delivered the message before, or a crashed process
	// may have been handling it. Semel writes a crash-detection marker for such a message before
	// running it, to detect messages that crash the process.
	Redelivered bool
}

// Header is one name and value. A nil Value differs from an empty one: Kafka
// and AMQP both have headers without a value.
type Header struct {
	Name  string
	Value []byte

	// Tag is the AMQP 0.9.1 type of the value ('S' text, 'l' 64-bit integer,
	// 't' boolean, ...), 0 where there is none. Value then holds the text form.
	//
	// The tag '+' is reserved. It marks a header that Semel has added, such as a derived key or a
	// trace. The outbox and publishers leave such headers out.
	Tag byte
}

// addedTag repeats a constant of internal/msgrow, which imports this package.
const addedTag = '+'

// Headers is a list of headers in their received order. Names may repeat.
type Headers []Header

// First returns the value of the first header called name. Names are compared
// exactly.
func (h Headers) First(name string) (value []byte, ok bool) {
	for i := range h {
		if h[i].Name == name {
			return h[i].Value, true
		}
	}
	return nil, false
}

// All returns the values of all headers called name, in order.
func (h Headers) All(name string) [][]byte {
	var values [][]byte
	for i := range h {
		if h[i].Name == name {
			values = append(values, h[i].Value)
		}
	}
	return values
}

// text returns the first non-empty value of the headers called name.
func (h Headers) text(name string) string {
	for i := range h {
		if h[i].Name == name && len(h[i].Value) > 0 {
			return string(h[i].Value)
		}
	}
	return ""
}

// textFold is like text, but ignores the case of names, as HTTP does.
func (h Headers) textFold(name string) string {
	for i := range h {
		if strings.EqualFold(h[i].Name, name) && len(h[i].Value) > 0 {
			return string(h[i].Value)
		}
	}
	return ""
}
