package webhook

import (
	"encoding/json"
	"strings"
)

// GoCardless is the preset of GoCardless. A secret is that of a webhook endpoint.
//
// The trap: one request holds up to 250 events of different resources, and an event can
// arrive again in a request with other events. meta.webhook_id names only the request.
//
// Signed: every byte of the body, but no time.
//
// The message: each element of events becomes one message, and is its payload. Id and time are id
// and created_at. The type is resource_type and action, such as "payments.failed". The key is
// the id of that resource in links. The event of an export has no such link, and so no key.
// Use no version guard: each event is a change.
//
// Compared between deliveries: all of the event.
//
// GoCardless retries 8 times. It states no limit for manual resends, so the
// preset asks for a retention of 92 days.
//
// Source: github.com/gocardless/gocardless-pro-go.
func GoCardless(secrets ...string) Preset {
	p := HMAC(HMACConfig{
		Name: "gocardless", Secrets: secrets, Header: "Webhook-Signature",
		ContentTypes: []string{"application/json"}, Events: goCardlessEvents,
	})
	p.traits.retention = longRetention
	return p
}

func goCardlessEvents(r *Request) []Event {
	var body struct{ Events []json.RawMessage }
	if !decode(r.Body, &body) || body.Events == nil {
		return []Event{{}} // an event without an ID becomes a dead letter, which keeps the body
	}
	events := make([]Event, len(body.Events))
	for i, raw := range body.Events {
		events[i] = goCardlessEvent(raw)
	}
	return events
}

func goCardlessEvent(raw json.RawMessage) Event {
	var e struct {
		ID, Action   string
		ResourceType string `json:"resource_type"`
		CreatedAt    string `json:"created_at"`
		Links        map[string]text
	}
	decode(raw, &e) // an event without an id becomes a dead letter
	// The name of the link is the singular of the resource type: links.payment for "payments".
	found := Event{ID: e.ID, Key: string(e.Links[strings.TrimSuffix(e.ResourceType, "s")]), OccurredAt: timeOf(e.CreatedAt), Payload: raw}
	if e.ResourceType != "" && e.Action != "" {
		found.Type = e.ResourceType + "." + e.Action
	}
	return found
}
