package webhook

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"
)

const stripeHeader = "Stripe-Signature"

// Stripe is the preset of Stripe's events. A secret is the signing secret of an
// endpoint, including the prefix whsec_.
//
// Signed: the time, and every byte of the body. So id, type and everything else
// that the message takes from the body can be trusted; no other header can.
//
// The message: id and type are those of the event. The key is the id of the
// event's object: data.object.id, or related_object.id for thin events.
// OccurredAt is the field created. Its whole seconds cannot order events
// reliably, so Version stays 0.
//
// A customer's cash balance and summary of entitlements have no id. Their key is the kind of object
// and the customer, as in "cash_balance:cus_1". Other objects without an id have no key: an
// upcoming invoice, a triggered alert, and the balance and the settings of your own account.
//
// Compared between deliveries: everything but pending_webhooks, which counts the endpoints that have
// not responded yet. See [Preset.Fingerprint]. During an API version upgrade, Stripe sends
// each event in two shapes. The first to arrive is handled, and the one with another
// api_version is a duplicate ([handler.Message.Variant]), whatever its content. The contents are
// compared as usual if both events have the same api_version, if one of the two versions is unknown,
// or if you set a custom fingerprint.
//
// Stripe retries an event for 3 days and allows manual resends for 30 days. A
// consumer with the default retention therefore keeps its records for 32 days.
//
// For the events of connected accounts, use [StripeConnect]. Unless [Config.Key] is
// set, a handler with this preset logs one warning when it receives a snapshot event of such an
// account. It cannot tell their thin events from those of an organisation's own accounts.
//
// To fetch the events of missed webhooks, see [Handler.AcceptFetched].
//
// Stripe may create two events with different ids for one change. To
// deduplicate them, derive the id from key and type (inbox.Config.ID). Do this
// only for types that occur once in the life of an object.
//
// Events delivered through EventBridge or Event Grid have no signature.
//
// Open point: during a migration to thin events, one change has two ids, so both events run. The
// handler must link them by the fetched event's snapshot_event.
func Stripe(secrets ...string) Preset { return stripePreset(stripe{}, secrets) }

// StripeConnect is [Stripe] for an endpoint that receives the events of connected
// accounts. The key is the event's account, a colon, and the id of its object. An
// event without an account has the same key as with [Stripe]. The key of an account's balance,
// balance settings or tax settings has the form "acct_1:balance:live".
//
// A snapshot event names its account in the field account, and a thin event in the last part of context.
// The thin events of an organisation's own accounts have a context too, so receive those with [Stripe].
//
// Some ids are unique only within an account: every account has the capability
// card_payments. Under one key, a version guard would let the event of one account
// supersede that of another. Source: docs.stripe.com/connect/webhooks.
//
// Stripe also sends the test events of connected accounts to a platform's live endpoint. This preset
// drops them, unless [Config.StripeSandbox] is set. [Stripe] does so only for snapshot events.
//
// Its name is also "stripe", so a change from [Stripe] keeps the message ids, and duplicates are still
// recognised. A version guard starts anew for the changed keys. So after that change, one late
// event of each object can still run.
func StripeConnect(secrets ...string) Preset { return stripePreset(stripe{connect: true}, secrets) }

func stripePreset(s stripe, secrets []string) Preset {
	for _, secret := range secrets {
		s.keys = append(s.keys, key{[]byte(secret), sha256.New})
	}
	return Preset{
		scheme: s,
		traits: traits{
			name: "stripe", signature: stripeHeader, types: []string{"application/json"},
			maxBody: defaultMaxBody, tolerance: 5 * time.Minute, live: true, isStripe: true, retention: 32 * 24 * time.Hour,
		},
		err: checkSecrets(secrets, func(secret string) error {
			if !strings.HasPrefix(secret, "whsec_") {
				return errors.New("is not an endpoint signing secret: it must begin with whsec_")
			}
			if n := len(secret) - len("whsec_"); n < 8 {
				return fmt.Errorf("is not a signing secret: it is too short, with %d of at least 8 characters after its prefix", n)
			}
			return nil
		}),
	}
}

// stripe is the [scheme] of [Stripe] and [StripeConnect].
type stripe struct {
	keys []key

	// connect puts the account into the key, and reads that of a thin event.
	connect bool
}

// verify reads t=<seconds>,v1=<hex>, with v1 repeated during a secret rotation.
// It skips other parts, such as Stripe's test scheme v0.
func (s stripe) verify(h http.Header, body []byte) (time.Time, error) {
	line, err := singleHeader(h, stripeHeader)
	if err != nil {
		return time.Time{}, err
	}
	parts, err := splitList(line, ",")
	if err != nil {
		return time.Time{}, err
	}
	var at string
	var signatures [][]byte
	for _, part := range parts {
		name, value, _ := strings.Cut(part, "=")
		switch {
		case name == "t" && at != "":
			return time.Time{}, errMalformed
		case name == "t":
			at = value
		case name == "v1":
			signatures = append(signatures, fromHex(value))
		}
	}
	signed, err := parseUnixTime(at, time.Second)
	if err != nil {
		return time.Time{}, err
	}
	return signed, verifyAny(s.keys, signatures, []byte(at), []byte("."), body)
}

func (s stripe) sign(h http.Header, body []byte, at time.Time) error {
	t := strconv.FormatInt(at.Unix(), 10)
	h.Set(stripeHeader, "t="+t+",v1="+hex.EncodeToString(s.keys[0].sum([]byte(t), []byte("."), body)))
	return nil
}

func (s stripe) read(_ http.Header, body []byte) event {
	var e struct {
		ID         text            `json:"id"`
		Type       text            `json:"type"`
		Created    text            `json:"created"`
		APIVersion text            `json:"api_version"`
		Object     text            `json:"object"`
		Account    text            `json:"account"`
		Context    text            `json:"context"`
		Livemode   json.RawMessage `json:"livemode"`
		Data       struct {
			Object struct {
				ID       text `json:"id"`
				Customer text `json:"customer"`
			} `json:"object"`
		} `json:"data"`
		RelatedObject struct {
			ID text `json:"id"`
		} `json:"related_object"`
	}
	if !decode(body, &e) {
		return event{}
	}

	// A thin event names its account only in context. In an organisation that is a path, such as
	// "acct_platform/acct_1". A snapshot event with only a context belongs to one of the organisation's own accounts.
	account := string(e.Account)
	if s.connect && account == "" && e.Object != "event" {
		path := string(e.Context)
		account = path[strings.LastIndexByte(path, '/')+1:]
	}

	found := event{id: string(e.ID), kind: string(e.Type), key: string(e.Data.Object.ID), test: string(e.Livemode) != "true"}
	found.connectedTest = account != "" && string(e.Livemode) == "false"
	found.variant = string(e.APIVersion)
	if found.key == "" {
		found.key = string(e.RelatedObject.ID)
	}
	if found.key == "" {
		found.key = s.singletonKey(found, account, string(e.Data.Object.Customer))
	}
	if s.connect && account != "" && found.key != "" {
		found.key = account + ":" + found.key
	}
	found.keyLacksAccount = !s.connect && account != ""
	found.occurred = eventTime(string(e.Created)) // seconds, or RFC 3339 in thin events
	return found
}

// singletonKey returns the key of an object that has no id, because its owner has only one.
// The result differs from the owner's key. Otherwise a version guard would let an event of the object
// supersede an event of its owner, or the reverse.
func (s stripe) singletonKey(e event, account, customer string) string {
	// The kind of object is the type without its last part: "balance" for "balance.available".
	object := e.kind[:max(strings.LastIndexByte(e.kind, '.'), 0)]
	switch object {
	case "cash_balance", "entitlements.active_entitlement_summary":
		return qualified(object+":", customer)
	case "balance", "balance_settings", "tax.settings":
		if !s.connect || account == "" { // without an account in the key, all accounts would share it
			return ""
		}
		if e.test { // an account has one of these objects in each mode
			return object + ":test"
		}
		return object + ":live"
	}
	return ""
}

func (stripe) stable(payload []byte) []byte {
	return withoutNumber(wholePayload(payload), "pending_webhooks")
}
