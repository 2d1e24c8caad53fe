package inbox

import (
	"bytes"
	"slices"
	"strings"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
)

// Two kinds of headers need care when a message is identified (identify.go): an id header that occurs
// several times with different values, and CloudEvents headers with "ce-" instead of "ce_".

// repeatedID reports whether the message's id comes from a header that occurs with different values. The id
// has only the first value, so different messages may share it: see internal/attempt/repeated.go.
//
// It returns the name of that header, and all values of the headers that form the id. For other messages
// the name is empty.
func repeatedID(msg *handler.Message) (header string, values [][]byte) {
	// These are the sets of headers from which [handler.Message.ReadHeaders] makes an id.
	for _, names := range [...][]string{
		{handler.HeaderID},
		{"ce_source", "ce_id"},
		{"cloudEvents_source", "cloudEvents_id"},
		{"cloudEvents:source", "cloudEvents:id"},
		{"id"},
	} {
		i := slices.IndexFunc(names, func(name string) bool { return valuesDiffer(msg.Headers, name) })
		if i < 0 {
			continue
		}
		var firsts, all [][]byte
		for _, name := range names {
			given := slices.DeleteFunc(msg.Headers.All(name), func(value []byte) bool { return len(value) == 0 })
			firsts = append(firsts, given[:min(len(given), 1)]...)
			all = append(all, slices.CompactFunc(given, bytes.Equal)...) // a forwarder may repeat the last value
		}
		if string(bytes.Join(firsts, []byte(" "))) == msg.ID { // otherwise the id came from somewhere else
			return names[i], all
		}
	}
	return "", nil
}

// valuesDiffer reports whether a header has two different values that are not empty.
func valuesDiffer(headers handler.Headers, name string) bool {
	var previous []byte
	for _, h := range headers {
		if h.Name != name || len(h.Value) == 0 {
			continue
		}
		if previous != nil && !bytes.Equal(previous, h.Value) {
			return true
		}
		previous = h.Value
	}
	return false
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
