package webhook

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/semel-go/semel/internal/brokers/producers"
)

// The headers of Standard Webhooks and their Svix equivalents.
const (
	standardID        = "Webhook-Id"
	standardTimestamp = "Webhook-Timestamp"
	standardSignature = "Webhook-Signature"

	svixID        = "Svix-Id"
	svixTimestamp = "Svix-Timestamp"
	svixSignature = "Svix-Signature"
)

// StandardWebhooks is the preset of providers that follow the Standard Webhooks
// specification, including Svix. A secret is at least 24 bytes in base64, with
// or without the prefix whsec_. It may also be the sender's ed25519 public key:
// whpk_ and 32 bytes in base64. [Preset.Sign] also accepts a private key
// (whsk_). [NewHandler] rejects it, because a receiver must not hold it.
//
// [Preset] explains the labels of the next paragraphs.
//
// Signed: the id, the time, and every byte of the body.
//
// The message: the id is webhook-id, which is the same in each retry. Type,
// time and key are the body's type, timestamp and data.id, if present, as the
// specification recommends. The timestamp may also be a Unix time; see the
// package documentation. There is no version. If your sender names its entities
// elsewhere, set [Config.Key], or its events have no order.
//
// Compared between deliveries: all of the body.
//
// Svix keeps a message for 90 days and can resend it, so the preset asks for a retention of 92 days.
func StandardWebhooks(secrets ...string) Preset {
	s := standard{}
	err := checkSecrets(secrets, s.add)
	return Preset{
		scheme: &s,
		traits: traits{
			name: "standard", signature: standardSignature, types: []string{"application/json", cloudEventsJSON},
			// semel-reason marks an event that carries another consumer's dead letter. If that message
			// fails here too, the header keeps the inbox from publishing it again, which could loop.
			headers: []string{"webhook-id", "webhook-timestamp", "svix-id", "svix-timestamp", "semel-reason"},
			maxBody: defaultMaxBody, tolerance: 5 * time.Minute, retention: longRetention,
		},
		err: err,
	}
}

// standard is the [scheme] of Standard Webhooks. A [Handler] verifies with it, and a [Publisher] signs with it.
type standard struct {
	keys   []key               // shared secrets, for the HMAC signatures of version v1
	public []ed25519.PublicKey // for the signatures of version v1a

	// private holds the keys that only sign. A handler refuses them.
	private []ed25519.PrivateKey
}

// add parses a secret. Its prefix determines the kind of key, so an attacker
// cannot make a public key act as a shared secret.
func (s *standard) add(secret string) error {
	kind, encoded, prefixed := strings.Cut(secret, "_")
	if !prefixed {
		kind, encoded = "whsec", secret
	}
	raw := fromBase64(base64.StdEncoding, encoded)
	switch {
	case kind != "whsec" && kind != "whpk" && kind != "whsk", !prefixed && raw == nil:
		return errors.New("must begin with whsec_, or with whpk_ for a public key, or be base64 without a prefix")
	case raw == nil:
		return errors.New("must be base64 after its prefix")
	case kind == "whsec" && len(raw) >= 24:
		s.keys = append(s.keys, key{raw, sha256.New})
	case kind == "whsec":
		return errors.New("is too short: it decodes to " + strconv.Itoa(len(raw)) + " bytes; it must have at least 24")
	case kind == "whpk" && len(raw) == ed25519.PublicKeySize:
		s.public = append(s.public, raw)
	case kind == "whsk" && (len(raw) == ed25519.SeedSize || len(raw) == ed25519.PrivateKeySize):
		s.private = append(s.private, ed25519.NewKeyFromSeed(raw[:ed25519.SeedSize]))
	default:
		return errors.New("is not an ed25519 key: it has " + strconv.Itoa(len(raw)) + " bytes after its prefix")
	}
	return nil
}

// standardHeaders is the names of the three headers.
type standardHeaders struct{ id, timestamp, signature string }

// standardHeadersOf selects the standard or the Svix headers. The two are never mixed.
func standardHeadersOf(h http.Header) standardHeaders {
	if len(h[standardSignature]) == 0 && len(h[svixSignature]) > 0 {
		return standardHeaders{svixID, svixTimestamp, svixSignature}
	}
	return standardHeaders{standardID, standardTimestamp, standardSignature}
}

func (s *standard) verify(h http.Header, body []byte) (time.Time, error) {
	names := standardHeadersOf(h)
	lines, err := singleHeaderEach(h, names.id, names.timestamp, names.signature)
	if err != nil {
		return time.Time{}, err
	}
	id, at := lines[0], lines[1]
	if strings.Contains(id, ".") { // dots separate the signed parts, so one in the id could shift them
		return time.Time{}, errMalformed
	}
	signed, err := parseUnixTime(at, time.Second)
	if err != nil {
		return time.Time{}, err
	}
	signatures, err := splitList(lines[2], " ")
	if err != nil {
		return time.Time{}, err
	}
	return signed, s.checkSignatures(signatures, []byte(id+"."+at+"."), body)
}

// checkSignatures returns nil if one of the signatures is valid for prefix and body. A signature has the form
// "version,base64". Unknown versions are skipped.
func (s *standard) checkSignatures(signatures []string, prefix, body []byte) error {
	var shared, asymmetric [][]byte
	for _, signature := range signatures {
		// A proxy that joins header lines puts a comma before the blank.
		version, encoded, _ := strings.Cut(strings.TrimSuffix(signature, ","), ",")
		switch version {
		case "v1":
			shared = append(shared, fromBase64(base64.StdEncoding, encoded))
		case "v1a":
			asymmetric = append(asymmetric, fromBase64(base64.StdEncoding, encoded))
		}
	}
	if len(shared)+len(asymmetric) == 0 {
		return errMalformed
	}
	if len(shared) > 0 && verifyAny(s.keys, shared, prefix, body) == nil {
		return nil
	}
	message := slices.Concat(prefix, body)
	for _, public := range s.public {
		for _, signature := range asymmetric {
			if ed25519.Verify(public, message, signature) {
				return nil
			}
		}
	}
	return errWrong
}

// addSigning adds secrets and requires that each of them can sign.
func (s *standard) addSigning(secrets []string) error {
	return checkSecrets(secrets, func(secret string) error {
		if strings.HasPrefix(secret, "whpk_") {
			return errors.New("is a public key, which cannot sign: use the private key (whsk_)")
		}
		return s.add(secret)
	})
}

// sign uses the first private key, or else the first shared secret.
func (s *standard) sign(h http.Header, body []byte, at time.Time) error {
	if len(s.private)+len(s.keys) == 0 {
		return errors.New("a public key cannot sign: use the private key (whsk_)")
	}
	one := standard{private: s.private[:min(len(s.private), 1)]}
	if len(one.private) == 0 {
		one.keys = s.keys[:1]
	}
	return one.signAll(h, body, at)
}

// signAll makes a signature with each secret.
func (s *standard) signAll(h http.Header, body []byte, at time.Time) error {
	id, err := singleHeader(h, standardID)
	if err != nil {
		return errors.New("set exactly one webhook-id header before signing")
	}
	t := strconv.FormatInt(at.Unix(), 10)
	prefix := []byte(id + "." + t + ".")
	var signatures []string
	for _, private := range s.private {
		signatures = append(signatures, "v1a,"+base64.StdEncoding.EncodeToString(ed25519.Sign(private, slices.Concat(prefix, body))))
	}
	for _, k := range s.keys {
		signatures = append(signatures, "v1,"+base64.StdEncoding.EncodeToString(k.sum(prefix, body)))
	}
	h.Set(standardTimestamp, t)
	h.Set(standardSignature, strings.Join(signatures, " "))
	return nil
}

func (s *standard) read(h http.Header, body []byte) event {
	found := event{id: h.Get(standardHeadersOf(h).id)}
	var e struct {
		Type      text `json:"type"`
		Timestamp text `json:"timestamp"`
		Data      struct {
			ID text `json:"id"`
		} `json:"data"`
	}
	decode(body, &e)
	found.kind, found.key = string(e.Type), string(e.Data.ID)
	found.occurred = producers.ParseTime(string(e.Timestamp))
	return found
}

func (*standard) stable(payload []byte) []byte { return wholePayload(payload) }
