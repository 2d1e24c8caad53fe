package webhook

import "time"

// Razorpay is the preset of Razorpay. Retries keep the secret of their first attempt,
// so keep the old secret valid after a change.
//
// Signed: every byte of the body. The id and the time of sending are not signed, so an
// attacker who captures a request can replay it under another id.
//
// The message: the id is the header X-Razorpay-Event-Id. Type and time are event and
// created_at. The key is the id of the first entity that the field "contains" lists, or else of the only
// entity in the payload. The payment's id does not identify a notification: the payment's failure, its
// capture and its refunds all have it.
//
// Compared between deliveries: all of the body.
//
// Razorpay waits 5 seconds for a response, so [Config.Timeout] defaults to 3 seconds.
// It replays events for 15 days, so the preset asks for a retention of 17 days.
//
// Sources: razorpay/razorpay-go, and the folder webhooks of razorpay/markdown-docs.
func Razorpay(secrets ...string) Preset {
	p := HMAC(HMACConfig{
		Name: "razorpay", Secrets: secrets, Header: "X-Razorpay-Signature",
		Events: razorpayEvents, ContentTypes: []string{"application/json"},
	})
	p.traits.headers = []string{"x-razorpay-event-id"}
	p.traits.timeout = 3 * time.Second
	p.traits.retention = 17 * 24 * time.Hour
	return p
}

func razorpayEvents(r *Request) []Event {
	var body struct {
		Event     text     `json:"event"`
		CreatedAt text     `json:"created_at"`
		Contains  []string `json:"contains"`
		Payload   map[string]struct {
			Entity struct {
				ID text `json:"id"`
			} `json:"entity"`
		} `json:"payload"`
	}
	if !decode(r.Body, &body) {
		return []Event{{}} // an event without an ID becomes a dead letter, which keeps the body
	}
	e := Event{
		ID:         r.Header.Get("X-Razorpay-Event-Id"),
		Type:       string(body.Event),
		OccurredAt: eventTime(string(body.CreatedAt)),
	}
	if len(body.Contains) > 0 {
		e.Key = string(body.Payload[body.Contains[0]].Entity.ID)
	}
	if e.Key == "" && len(body.Payload) == 1 { // the event for a downtime of payouts has no "contains"
		for _, only := range body.Payload {
			e.Key = string(only.Entity.ID)
		}
	}
	return []Event{e}
}
