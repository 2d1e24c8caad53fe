package webhook

import (
	"bytes"
	"encoding/json"
	"strings"
)

// Adyen signs single fields of each item, and puts the signatures into the body. So the [Adyen] preset must
// parse a body before it can trust it. This file is that parser. It is strict, because a body that two parsers
// read differently could show a handler other values than the verified ones.

// These limits bound the work of that parser, which any client can cause.
const (
	maxAdyenItems   = 1000
	maxAdyenMembers = 4096 // of one object
)

// adyenItem is one notification of a standard webhook.
type adyenItem struct {
	// These fields are signed, in this order.
	pspReference, originalReference, merchantAccountCode, merchantReference string
	value, currency, eventCode, success                                     string

	eventDate, signature string
	raw, additionalData  json.RawMessage // raw is the whole NotificationRequestItem
}

// signed returns the text that Adyen signs. Nothing in it is escaped.
func (n *adyenItem) signed() []byte {
	return []byte(strings.Join([]string{
		n.pspReference, n.originalReference, n.merchantAccountCode, n.merchantReference,
		n.value, n.currency, n.eventCode, n.success,
	}, ":"))
}

// isAmbiguous reports whether the signed text could belong to an item with other fields.
//
// Only one field may hold colons: the pspReference of a report, which is a file name, or else
// merchantReference. So eventCode is always the last part but one of the signed text. It tells which field
// holds the extra colons, and the text can then be split in only one way.
func (n *adyenItem) isAmbiguous() bool {
	const separators = 7 // between the eight signed fields
	free := n.merchantReference
	if n.eventCode == "REPORT_AVAILABLE" {
		free = n.pspReference
	}
	return bytes.Count(n.signed(), []byte(":")) != separators+strings.Count(free, ":")
}

// id returns the item's id for deduplication, or "" if it lacks the fields that tell it from other items.
func (n *adyenItem) id() string {
	if n.pspReference == "" || n.eventCode == "" {
		return ""
	}
	return strings.Join([]string{n.merchantAccountCode, n.pspReference, n.eventCode, n.success}, ":")
}

// readAdyenItems parses an unverified body. It returns at least one item, or an error that refuses the
// request. live reports whether the body says that it comes from Adyen's live environment.
func readAdyenItems(body []byte) (items []*adyenItem, live bool, err error) {
	body = withoutBOM(body)
	if !json.Valid(body) {
		return nil, false, &checkError{errMalformed, "the body is not JSON"}
	}
	var mode string
	var list json.RawMessage
	if err := readMembers(body, member{name: "live", text: &mode}, member{name: "notificationItems", raw: &list}); err != nil {
		return nil, false, err
	}
	elements := json.NewDecoder(bytes.NewReader(list))
	if open, _ := elements.Token(); open != json.Delim('[') || !elements.More() {
		return nil, false, &checkError{errUnsigned, "the body has no notificationItems: it may need AdyenPlatform"}
	}
	for elements.More() {
		if len(items) == maxAdyenItems {
			return nil, false, &checkError{errTooMany, "the body has too many items"}
		}
		var element json.RawMessage
		if elements.Decode(&element) != nil {
			return nil, false, errMalformed
		}
		item, err := readAdyenItem(element)
		if err != nil {
			return nil, false, err
		}
		items = append(items, item)
	}
	return items, mode == "true", nil
}

func readAdyenItem(element json.RawMessage) (*adyenItem, error) {
	var n adyenItem
	if err := readMembers(element, member{name: "NotificationRequestItem", raw: &n.raw}); err != nil {
		return nil, err
	}
	var amount json.RawMessage
	err := readMembers(n.raw,
		member{name: "pspReference", text: &n.pspReference},
		member{name: "originalReference", text: &n.originalReference},
		member{name: "merchantAccountCode", text: &n.merchantAccountCode},
		member{name: "merchantReference", text: &n.merchantReference},
		member{name: "amount", raw: &amount},
		member{name: "eventCode", text: &n.eventCode},
		member{name: "success", text: &n.success},
		member{name: "eventDate", text: &n.eventDate},
		member{name: "additionalData", raw: &n.additionalData},
	)
	if err != nil {
		return nil, err
	}
	if err := readMembers(amount, member{name: "value", text: &n.value}, member{name: "currency", text: &n.currency}); err != nil {
		return nil, err
	}
	if err := readMembers(n.additionalData, member{name: "hmacSignature", text: &n.signature}); err != nil {
		return nil, err
	}
	if n.isAmbiguous() {
		return nil, &checkError{errMalformed, "a signed field has a colon"}
	}
	return &n, nil
}

// member names a member of a JSON object, and either text or raw as its destination.
type member struct {
	name string
	text *string
	raw  *json.RawMessage
	seen bool
}

// readMembers reads the wanted members of a JSON object, which may be absent. It refuses
// one that is repeated or written in another case. Parsers disagree about those, so a
// handler could read another amount than the one that was verified.
func readMembers(object []byte, wanted ...member) error {
	if isAbsent(object) {
		return nil
	}
	members := json.NewDecoder(bytes.NewReader(object))
	if open, _ := members.Token(); open != json.Delim('{') {
		return errMalformed
	}
	for count := 0; members.More(); count++ {
		if count == maxAdyenMembers {
			return &checkError{errTooMany, "an object has too many members"}
		}
		token, _ := members.Token() // after an error, Decode fails too
		name, _ := token.(string)
		var value json.RawMessage
		if members.Decode(&value) != nil {
			return errMalformed
		}
		for i := range wanted {
			if strings.EqualFold(name, wanted[i].name) && !wanted[i].set(name, value) {
				return &checkError{errMalformed, "member " + wanted[i].name + " is repeated, in another case or of another kind"}
			}
		}
	}
	return nil
}

// set stores the value, and reports whether it is the only one and of the right kind.
func (m *member) set(name string, value json.RawMessage) bool {
	if m.seen || name != m.name {
		return false
	}
	m.seen = true
	switch {
	case m.raw != nil:
		*m.raw = value
	case value[0] == '{' || value[0] == '[':
		return false
	case value[0] == '"':
		return json.Unmarshal(value, m.text) == nil
	case !isAbsent(value):
		*m.text = string(value) // a number or a boolean
	}
	return true
}

func isAbsent(value []byte) bool { return len(value) == 0 || string(value) == "null" }
