package jsonfit

import (
	"bytes"
	"errors"
	"slices"
)

// envelope is a wrapper whose own keys, such as id or Type, may fit a struct that is meant for its content.
// The content type cannot reveal it: a producer may omit that, and a middleware that unwraps may leave it.
type envelope struct {
	mark     string   // mark is a key that only this envelope has.
	contents []string // One of these keys holds the content.
	refusal  string
}

var envelopes = [...]envelope{
	{
		mark: "specversion", contents: []string{"data", "data_base64"},
		refusal: "the payload is a CloudEvent in its envelope; add a field for its data or data_base64, or remove the envelope in a middleware",
	},
	{
		mark: "TopicArn", contents: []string{"Message"},
		refusal: "the payload is in the envelope of SNS; set UnwrapSNS in the source of SQS, or add a field for its Message",
	},
	{
		mark: "detail-type", contents: []string{"detail"},
		refusal: "the payload is in the envelope of EventBridge; set UnwrapEventBridge in the source of SQS, or add a field for its detail",
	},
}

// checkEnvelopes returns an error if the payload is an envelope for whose content the struct has no field.
func (s *shape) checkEnvelopes(payload []byte) error {
	for _, e := range envelopes {
		if bytes.Contains(payload, []byte(e.mark)) && s.ignoresContent(e, payload) { // the search spares other payloads a scan
			return errors.New(e.refusal)
		}
	}
	return nil
}

func (s *shape) ignoresContent(e envelope, payload []byte) bool {
	c := cursor{text: payload}
	if !c.enter('{') {
		return false
	}
	var hasMark, hasContent bool
	for c.more() {
		key, value := c.key(), cursor{text: c.value()}
		hasMark = hasMark || string(key) == e.mark
		if !slices.Contains(e.contents, string(key)) {
			continue
		}
		if index, _ := s.match(key); index >= 0 {
			return false
		}
		hasContent = hasContent || !value.enter('{') || value.more() // a scheduled event of EventBridge has {}
	}
	return hasMark && hasContent
}
