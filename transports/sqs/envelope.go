package sqs

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/semel-go/semel/handler"
)

// envelope holds the fields that SNS or EventBridge gives to a message. It is zero if there was none.
type envelope struct{ id, kind, source, contentType, time string }

// fill sets the fields of msg that are still empty.
func (e envelope) fill(msg *handler.Message) {
	msg.ID = cmp.Or(msg.ID, e.id)
	msg.Type = cmp.Or(msg.Type, e.kind)
	msg.Source = cmp.Or(msg.Source, e.source)
	msg.ContentType = cmp.Or(msg.ContentType, e.contentType)
	if msg.OccurredAt.IsZero() && e.time != "" {
		msg.OccurredAt, _ = time.Parse(time.RFC3339Nano, e.time)
	}
}

// unwrapSNS gives msg the payload and the headers that it would have with SNS's raw message delivery. If the
// payload is no notification of SNS, msg stays unchanged.
func unwrapSNS(msg *handler.Message) envelope {
	var n struct {
		Type, MessageID, TopicARN, Subject, Timestamp string

		Message           *string
		MessageAttributes map[string]struct{ Type, Value string }
	}
	err := json.Unmarshal(msg.Payload, &n)
	isNotification := n.Type == "Notification" && n.MessageID != "" && n.TopicARN != "" && n.Message != nil
	if err != nil || !isNotification {
		return envelope{}
	}
	msg.Payload = []byte(*n.Message)
	addHeaders(msg, "sns-topic-arn", n.TopicARN)
	addHeaders(msg, "sns-subject", n.Subject)
	for _, name := range slices.Sorted(maps.Keys(n.MessageAttributes)) {
		attribute := n.MessageAttributes[name]
		if strings.HasPrefix(attribute.Type, "Binary") {
			if value, err := base64.StdEncoding.DecodeString(attribute.Value); err == nil {
				attribute.Value = string(value)
			}
		}
		addHeaders(msg, name, attribute.Value)
	}
	return envelope{id: n.MessageID, time: n.Timestamp}
}

// unwrapEventBridge makes an event's detail the payload of msg, byte for byte. If the payload is no event of
// EventBridge, msg stays unchanged.
func unwrapEventBridge(msg *handler.Message) envelope {
	var e struct {
		ID, Source, Time, Account, Region string

		DetailType string `json:"detail-type"`
		Detail     json.RawMessage
		Resources  []string

		// ReplayName is decoded separately, so that a value that is no string does not fail the whole event.
		ReplayName json.RawMessage `json:"replay-name"`
	}
	err := json.Unmarshal(msg.Payload, &e)
	isEvent := e.ID != "" && e.Source != "" && e.DetailType != "" && e.Detail != nil
	if err != nil || !isEvent {
		return envelope{}
	}
	msg.Payload = e.Detail
	addHeaders(msg, "eventbridge-account", e.Account)
	addHeaders(msg, "eventbridge-region", e.Region)
	addHeaders(msg, "eventbridge-resource", e.Resources...)

	// Unlike addHeaders, addField tags the header, which keeps it out of ids, fingerprints and forwarded messages.
	var replay string
	_ = json.Unmarshal(e.ReplayName, &replay)
	addField(msg, "eventbridge-replay-name", replay)
	return envelope{id: e.ID, kind: e.DetailType, source: e.Source, contentType: "application/json", time: e.Time}
}

func addHeaders(msg *handler.Message, name string, values ...string) {
	for _, value := range values {
		if value != "" {
			msg.Headers = append(msg.Headers, handler.Header{Name: name, Value: []byte(value)})
		}
	}
}
