package webhook

import (
	"bytes"
	"time"
)

// Paddle is the preset of Paddle Billing. A secret is the whole secret key of a
// notification destination. [Preset] explains the labels of the next paragraphs.
//
// Signed: the time, and every byte of the body.
//
// The message: id, type, key and time are event_id, event_type, data.id and occurred_at.
//
// Compared between deliveries: everything but notification_id, because one event can have several
// notifications.
//
// Paddle waits 5 seconds for a response, so [Config.Timeout] defaults to 3 seconds.
// It allows replays for 90 days, so a consumer with the default retention keeps its
// records for 92 days.
func Paddle(secrets ...string) Preset {
	p := HMAC(HMACConfig{
		Name: "paddle", Secrets: secrets, Header: "Paddle-Signature", Separator: ";", Prefix: "h1=",
		TimestampPrefix: "ts=", TimestampUnit: time.Second, Template: "{timestamp}:{body}",
		ID: "/event_id", Type: "/event_type", Key: "/data/id", OccurredAt: "/occurred_at",
		ContentTypes: []string{"application/json"},
	})
	p.scheme = paddle{p.scheme}
	p.traits.timeout = 3 * time.Second
	p.traits.retention = longRetention
	return p
}

// paddle is the HMAC scheme with its own method stable.
type paddle struct{ scheme }

// stable returns the payload without the value of notification_id, which differs between the copies of an event.
func (paddle) stable(payload []byte) []byte {
	var e struct {
		NotificationID text `json:"notification_id"`
	}
	if !decode(payload, &e) || e.NotificationID == "" {
		return wholePayload(payload)
	}
	return bytes.Replace(payload, []byte(`"`+e.NotificationID+`"`), nil, 1)
}
