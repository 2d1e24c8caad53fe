package webhook

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"
)

const mollieHeader = "X-Mollie-Signature"

// Mollie is the preset of Mollie's next-gen webhooks. For the calls to the webhookUrl of a
// payment, use [MollieClassic].
//
// The trap: for a day after a rotation, the signature header comes twice. One match is enough.
//
// Signed: every byte of the body, but no time.
//
// The message: id, type, key and time are id, type, entityId and createdAt.
//
// Compared between deliveries: all of the body.
//
// Mollie retries for 26 hours. It states no limit for manual resends, so the
// preset asks for a retention of 92 days.
//
// Sources: github.com/mollie/openapi, and the signature validators of Mollie's Go and PHP libraries.
func Mollie(secrets ...string) Preset {
	keys, err := decodeSecrets(Text, secrets)
	s := mollie{keys}
	p := Custom(Provider{Name: "mollie", Signature: mollieHeader, Verify: s.verify, Events: mollieEvents, Sign: s.sign})
	p.traits.retention = longRetention
	return p.failing(err) // keeps err, if there is one, for NewHandler and Sign to report
}

// mollie verifies and signs next-gen webhooks.
type mollie struct{ keys []key }

func (s mollie) verify(_ context.Context, r *Request) (time.Time, error) {
	line := strings.Join(r.Header[mollieHeader], ",") // the header may come twice, or already joined by a proxy
	switch {
	case line == "":
		return time.Time{}, errUnsigned
	case len(line) > maxHeaderBytes:
		return time.Time{}, errMalformed
	}
	texts, err := splitList(line, ",")
	if err != nil {
		return time.Time{}, err
	}
	var signatures [][]byte
	for _, text := range texts {
		signatures = append(signatures, fromHex(strings.TrimPrefix(text, "sha256=")))
	}
	return time.Time{}, verifyAny(s.keys, signatures, r.Body)
}

func (s mollie) sign(r *Request, _ time.Time) error {
	r.Header.Set(mollieHeader, "sha256="+Hex.text(s.keys[0].sum(r.Body)))
	return nil
}

func mollieEvents(r *Request) []Event {
	var e struct{ ID, Type, EntityID, CreatedAt string }
	if !decode(r.Body, &e) {
		return []Event{{}} // an event without an ID becomes a dead letter, which keeps the body
	}
	return []Event{{ID: e.ID, Type: e.Type, Key: e.EntityID, OccurredAt: timeOf(e.CreatedAt)}}
}

// MollieClassic is the preset of Mollie's calls to a webhookUrl. They have no signature, so
// end that URL with "?token=" and one of the tokens. A token is a secret of your own, such
// as a result of [crypto/rand.Text]: at least 16 letters, digits and any of "-._~".
// A payment keeps its URL, so keep an old token as long as its payments can change.
//
// The trap: a call holds only the id of an object. A payment, its refund and a retry all
// look the same, so every call is a new message. The handler must lock its own row for
// the object, fetch the object from Mollie, and apply the difference.
// Keep that state in your own table, because a chargeback can come long after Semel's records are
// purged.
//
// Signed: nothing. The token is never stored or logged, but a proxy may log the URL.
//
// The message: the key is the posted id, such as "tr_7UhSN1zuXS", and the type is its prefix
// "tr". An id of another form makes a dead letter, so the key is safe in the path of a URL.
// The message's id is random, and it has no time.
//
// [Preset.Sign] adds the first token to the URL.
//
// Source: the page "Webhooks" in github.com/mollie/api-documentation.
func MollieClassic(tokens ...string) Preset {
	s := mollieClassic{slices.Clone(tokens)}
	p := Custom(Provider{
		Name: "mollie-classic", ContentTypes: []string{formType}, Verify: s.verify, Events: mollieClassicEvents, Sign: s.sign,
	})
	p.traits.tokens = s.tokens
	return p.failing(checkSecrets(tokens, checkToken))
}

// minToken is the shortest token that is hard enough to guess.
const minToken = 16

func checkToken(token string) error {
	switch {
	case len(token) < minToken:
		return fmt.Errorf("is shorter than %d characters", minToken)
	case url.QueryEscape(token) != token:
		return errors.New(`must hold only letters, digits and any of "-._~"`)
	}
	return nil
}

// mollieClassic checks and sets the token in the URL.
type mollieClassic struct{ tokens []string }

func (s mollieClassic) verify(_ context.Context, r *Request) (time.Time, error) {
	// A query has the same shape as a header, and the token too must occur exactly once.
	got, err := singleHeader(map[string][]string(r.Query), "token")
	if err != nil {
		return time.Time{}, err
	}
	for _, token := range s.tokens {
		if hmac.Equal([]byte(token), []byte(got)) {
			return time.Time{}, nil
		}
	}
	return time.Time{}, errWrong
}

func (s mollieClassic) sign(r *Request, _ time.Time) error {
	r.Query.Set("token", s.tokens[0])
	return nil
}

// mollieID matches the id of an object, and captures its prefix.
var mollieID = regexp.MustCompile(`^([a-z]{2,16})_[A-Za-z0-9][A-Za-z0-9._-]{0,63}$`)

// mollieClassicEvents implements [Provider.Events]. The event's id has a random part, because a retry looks the
// same as a call for a new change.
func mollieClassicEvents(r *Request) []Event {
	form, _ := url.ParseQuery(string(r.Body)) // another malformed field does not matter
	id := form.Get("id")
	match := mollieID.FindStringSubmatch(id)
	if match == nil {
		return []Event{{}} // an event without an ID becomes a dead letter, which keeps the body
	}
	return []Event{{ID: id + ":" + rand.Text(), Type: match[1], Key: id}}
}
