package identity

import (
	"bytes"
	"cmp"
	"strings"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
)

// A structured CloudEvent has its attributes in the payload, and a source unwraps it. A dashed event has
// them in headers with the prefix "ce-". For both, Message.Envelope is the message as it arrived.

// Form chooses the form in which the engine handles a CloudEvent. Other messages stay as they are.
//
// A consumer needs no id from the event if it has Config.ID, or if it has BadIDPosition and the event has a
// position. It then gets the event as it arrived, because its existing records and its code rely on that
// form. Otherwise it gets the event with its attributes read.
func (r *Rules) Form(msg *handler.Message) *handler.Message {
	byPosition := r.PositionIfUnusable && msg.Origin.Position != ""
	if r.ID != nil || byPosition {
		return cmp.Or(msg.Envelope, msg)
	}
	return asDashedEvent(msg)
}

// formerID returns the id of a dead letter that holds this structured CloudEvent still in its envelope. Such a
// letter has no id of the event, so it is stored under a surrogate. The id is zero for other messages.
func formerID(msg *handler.Message) dedup.ID {
	if msg.Envelope == nil || isDashedEvent(msg) {
		return dedup.ID{}
	}
	return Surrogate(&handler.Message{Origin: msg.Origin, Payload: msg.Envelope.Payload})
}

// Unwrapped returns the message of a dead letter as a source would deliver it. That changes only a
// structured CloudEvent that was stored in its envelope.
func Unwrapped(msg *handler.Message) *handler.Message {
	event := *msg
	event.ReadHeaders()
	if event.Envelope == nil {
		return msg
	}
	event.Key, event.Envelope = msg.Key, msg // its row has that key
	return &event
}

// asDashedEvent reads a message without an id as a CloudEvent with the prefix "ce-", which Spring Cloud
// Function also uses on brokers. It returns msg itself unless that gives one usable id.
//
// [handler.Message.ReadHeaders] cannot do this, because its caller may still give the message an id of
// its own. Such a message would get its type from "ce-type" too. The type is part of the fingerprint, so the
// message would no longer match a copy that was recorded without that type.
func asDashedEvent(msg *handler.Message) *handler.Message {
	// For a webhook, the provider's preset decides which headers to trust.
	if msg.ID != "" || msg.AliasID != "" || msg.Origin.Transport == "webhook" {
		return msg
	}
	var attributes handler.Headers
	for _, h := range msg.Headers {
		if name, ok := strings.CutPrefix(h.Name, "ce-"); ok {
			attributes = append(attributes, handler.Header{Name: "ce_" + name, Value: h.Value})
		}
	}
	if attributes == nil {
		return msg
	}
	event := *msg
	event.Headers = attributes
	event.ReadHeaders()

	// The headers give no usable id if they have several, or a missing or invalid one. They also give none if
	// ReadHeaders has set Envelope, the message as it arrived: it has then taken the event from the payload.
	repeated, _ := repeatedID(&event)
	if repeated != "" || dedup.CheckID(event.ID) != nil || event.Envelope != nil {
		return msg
	}
	event.Headers, event.Envelope = msg.Headers, msg
	return &event
}

// isDashedEvent reports whether [asDashedEvent] made msg. A structured CloudEvent, which has its attributes
// in the payload, also has an Envelope. But unwrapping has made its payload shorter than that of the Envelope.
func isDashedEvent(msg *handler.Message) bool {
	return msg.Envelope != nil && bytes.Equal(msg.Payload, msg.Envelope.Payload)
}
