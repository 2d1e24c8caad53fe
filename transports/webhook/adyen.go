package webhook

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"
)

const (
	// adyenAccepted is the answer that older setups require. Newer ones take any body.
	adyenAccepted = "[accepted]"

	// adyenRetention covers the 30 days in which Adyen retries.
	adyenRetention = 32 * 24 * time.Hour
)

// Adyen is the preset of Adyen's standard webhooks. A secret is an HMAC key in hex. Set the
// webhook's method to JSON: a form or SOAP gets status 415, with a text that says so.
//
// The trap: Adyen's own rule for duplicates, pspReference and eventCode, loses payments.
// An authorisation can fail and then succeed under one reference.
// The handler then runs for both, and must check the item's success, which is the text "true" or
// "false". A second payment for the same order is a new message, so check the order's state if
// that matters.
//
// Signed: pspReference, originalReference, merchantAccountCode, merchantReference, amount,
// eventCode and success of each item. Nothing else is signed: not eventDate, reason,
// additionalData or live. The signatures are in the body, so it is parsed before it is
// verified. A request is refused if one item is wrong, or if it has more than 1,000.
//
// The message: each item becomes one message, and its NotificationRequestItem is the payload.
// The id is merchantAccountCode, pspReference, eventCode and success, joined by colons. The type is
// eventCode, and the time eventDate. The key is originalReference, or else pspReference,
// so a refund is ordered with its payment. Use no version guard: each event is a change.
//
// Compared between deliveries: the signed fields, because eventDate and others differ between
// deliveries.
//
// [Preset.Sign] adds the signature to each item, and reformats the body.
//
// A duplicate gets status 200 and the body "[accepted]", as the first request does. The same id with
// other signed content, such as another amount, is a mismatch.
//
// Adyen joins the fields with colons, and signs the result. The fields "a:b" and "c" would thus have the
// same signature as "a" and "b:c". So only one signed field may contain colons: pspReference in a
// REPORT_AVAILABLE, and otherwise merchantReference. A colon in another signed field gets status 401.
//
// After a rotation, keep the old key for a while, because Adyen needs time to spread the new one.
// The preset checks no basic authentication. If you turn that on, check it in your proxy or an HTTP
// middleware.
//
// Open points: a change to Adyen's Java SDK said in 2019 that some reports arrive unsigned. They
// would get status 401, which holds up the endpoint's queue. So send REPORT_AVAILABLE to an
// endpoint of its own. It is not known whether a request in JSON ever holds several items.
//
// Sources: docs.adyen.com/development-resources/webhooks, and Adyen's Go library and Magento plugin.
func Adyen(secrets ...string) Preset {
	keys, err := decodeSecrets(Hex, secrets)
	s := adyen{keys}
	p := Custom(Provider{Name: "adyen", Live: true, Answer: adyenAccepted, Verify: s.verify, Events: adyenEvents, Sign: s.sign})
	p.traits.retention = adyenRetention
	p.traits.typeAdvice = ": set the webhook's method to JSON"
	return p.failing(err)
}

// adyen verifies and signs the items of standard webhooks.
type adyen struct{ keys []key }

// verify implements [Provider.Verify]. Adyen signs no time, so the returned time is always zero.
func (s adyen) verify(_ context.Context, r *Request) (time.Time, error) {
	items, _, err := readAdyenItems(r.Body)
	if err != nil {
		return time.Time{}, err
	}
	for _, item := range items {
		if item.signature == "" {
			return time.Time{}, errUnsigned
		}
		if err := verifyAny(s.keys, [][]byte{Base64.bytes(item.signature)}, item.signed()); err != nil {
			return time.Time{}, err
		}
	}
	return time.Time{}, nil
}

// sign rebuilds the body, with the signature of each item in its additionalData.
func (s adyen) sign(r *Request, _ time.Time) error {
	items, _, err := readAdyenItems(r.Body)
	if err != nil {
		return fmt.Errorf("body is not a valid list of notificationItems: %w", err)
	}
	var list []map[string]json.RawMessage
	for _, item := range items {
		data, err := withMember(item.additionalData, "hmacSignature", Base64.text(s.keys[0].sum(item.signed())))
		if err != nil {
			return err
		}
		signed, err := withMember(item.raw, "additionalData", data)
		if err != nil {
			return err
		}
		list = append(list, map[string]json.RawMessage{"NotificationRequestItem": signed})
	}
	r.Body, err = withMember(withoutBOM(r.Body), "notificationItems", list)
	return err
}

// withMember returns a JSON object with one member set. object may be empty.
func withMember[T any](object []byte, name string, value T) (_ json.RawMessage, err error) {
	members := map[string]json.RawMessage{}
	if !isAbsent(object) {
		if err := json.Unmarshal(object, &members); err != nil {
			return nil, err
		}
	}
	members[name], err = json.Marshal(value)
	if err != nil {
		return nil, err
	}
	return json.Marshal(members)
}

// adyenEvents implements [Provider.Events].
func adyenEvents(r *Request) (events []Event) {
	items, live, err := readAdyenItems(r.Body)
	if err != nil {
		return []Event{{}} // not reached: verify has parsed the same body, and refuses an unreadable one
	}
	for _, item := range items {
		events = append(events, Event{
			ID: item.id(), Type: item.eventCode, Key: cmp.Or(item.originalReference, item.pspReference),
			OccurredAt: timeOf(item.eventDate), Test: !live, Payload: item.raw, Stable: item.signed(),
		})
	}
	return events
}

// AdyenPlatform is the preset of Adyen's webhooks with the HmacSignature header: those of
// platforms, management and tokens. A secret is an HMAC key in hex.
//
// The trap: data.id names a transfer, not a notification. Every status of the transfer has it.
//
// Signed: every byte of the body, but no time.
//
// The message: its type is the member type, and its time is the member timestamp or createdAt. For a
// transfer, the id is type, data.id and data.sequenceNumber, which is also the version.
// For a token, it is type and eventId. Other webhooks have no id, so it is a hash of the body.
//
// The key is data.id, or else the id of the entity. That is an account holder, balance account,
// sweep, payment instrument, card order, token, payment, merchant, mandate, payout schedule or
// boarded terminal. For a balance, it is the balance account and the currency, as in "BA1/EUR".
// For a card order, the key is cardOrderItemId, and for a token storedPaymentMethodId. For changed
// bank details of a payment it is pspReference, and for a merchant merchantId. A webhook that names none
// of these entities has no key, so it has no order unless [Config.Key] is set.
//
// Compared between deliveries: the member data, or all of the body if the id is its hash.
//
// Open point: it is not known whether the body of a resent webhook is identical. If not, a webhook whose
// id is a hash runs twice. Let its handler store a state, which is safe to repeat.
//
// Source: the specifications of the webhooks in github.com/Adyen/adyen-openapi.
func AdyenPlatform(secrets ...string) Preset {
	p := HMAC(HMACConfig{
		Name: "adyen-platform", Secrets: secrets, KeyForm: Hex, Header: "HmacSignature", Encoding: Base64,
		ContentTypes: []string{"application/json"}, Events: adyenPlatformEvents,
	})
	p.traits.live, p.traits.answer, p.traits.retention = true, adyenAccepted, adyenRetention
	return p
}

// adyenPlatformData holds the members of data that name an entity or its version.
type adyenPlatformData struct {
	ID, SequenceNumber text

	Sweep, PaymentInstrument, BalanceAccount, AccountHolder struct{ ID text }

	CardOrderItemID, StoredPaymentMethodID, PSPReference, MerchantID text
}

// key returns the id of the entity that a webhook is about, if it names one.
// A webhook can also name the owners of its entity, so the most specific id comes first.
func (d *adyenPlatformData) key(eventType string) string {
	if strings.HasPrefix(eventType, "merchant.") { // in other types, the merchant is only an owner
		return string(cmp.Or(d.ID, d.MerchantID))
	}
	return string(cmp.Or(
		d.ID, d.CardOrderItemID, d.StoredPaymentMethodID, d.PSPReference,
		d.Sweep.ID, d.PaymentInstrument.ID, d.BalanceAccount.ID, d.AccountHolder.ID,
	))
}

// adyenPlatformEvents implements [Provider.Events], with the rules that [AdyenPlatform] documents.
func adyenPlatformEvents(r *Request) []Event {
	var body struct {
		Type, EventID, Environment, Timestamp, CreatedAt text

		Data json.RawMessage
	}
	if !decode(r.Body, &body) || body.Type == "" {
		return []Event{{}} // an event without an ID becomes a dead letter, which keeps the body
	}
	var data adyenPlatformData
	decode(body.Data, &data) // all members are optional
	sequence, err := strconv.ParseInt(string(data.SequenceNumber), 10, 64)
	e := Event{
		Type: string(body.Type), Key: data.key(string(body.Type)),
		OccurredAt: timeOf(cmp.Or(body.Timestamp, body.CreatedAt)), Test: body.Environment == "test",
	}
	if e.Key == "" {
		e.Key = adyenFamilies.key(e.Type, body.Data)
	}
	switch {
	case data.ID != "" && err == nil && sequence > 0: // a transfer
		e.ID = fmt.Sprintf("%s:%s:%d", body.Type, data.ID, sequence)
		e.Version, e.Stable = sequence, body.Data
	case body.EventID != "": // a token
		e.ID, e.Stable = fmt.Sprintf("%s:%s", body.Type, body.EventID), body.Data
	default:
		// The hash includes the timestamp. Without it, a return to an earlier state would be a duplicate.
		sum := sha256.Sum256(r.Body)
		e.ID = hex.EncodeToString(sum[:16])
	}
	return []Event{e}
}

// adyenFamilies locates the key for the types in which [adyenPlatformData.key] finds none. See [eventFamily].
var adyenFamilies = families{
	{"balancePlatform.mandate.", "mandate/id"},
	{"balancePlatform.balanceAccount.balance.updated", "balanceAccountId currency"},
	{"balancePlatform.balanceAccountPayoutSchedule.", "balanceAccountPayoutScheduleId"},
	{"balancePlatform.balancePlatformPayoutSchedule.", "balancePlatformPayoutScheduleId"},
	{"terminalBoarding.", "uniqueTerminalId"},
}
