package webhook

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/semel-go/semel/handler"
)

const (
	githubHeader = "X-Hub-Signature-256"
	formType     = "application/x-www-form-urlencoded"
)

var errNoField = errors.New("form must be valid and have exactly one payload field")

// GitHub is the preset of GitHub's webhooks. A secret is the text entered in the
// settings of the hook.
//
// Signed: only the body. X-GitHub-Event and X-GitHub-Delivery are only as
// trustworthy as the connection. An attacker can replay a captured body with
// another id or type. Serve the endpoint over TLS only, and check in the
// handler that the body fits its type.
//
// The message: the id is X-GitHub-Delivery, which a manual redelivery
// preserves. The type is X-GitHub-Event. The key is the full name of the
// repository, or else the login of the organization. There is no version and no
// time, so a message is never too old.
//
// Without a repository or an organization, the key names the installation, Marketplace account,
// sponsorship, security advisory or user who revoked an authorization, as in "installation:42".
//
// Compared between deliveries: all of the body. GitHub sends one event to several apps or hooks under
// one id, with different bodies. The first to arrive is handled, and the others are duplicates
// ([handler.Message.Variant]). To handle the event for each app, give each its own
// [Config.Endpoint].
//
// GitHub waits 10 seconds and does not retry after an error. An operator must
// request a redelivery within 3 days. The initial ping is acknowledged and
// ignored, unless [Config.Types] lists it. [Config.MaxBody] defaults to 25 MiB,
// GitHub's maximum, as does the inbox's MaxPayload. A hook set to
// application/x-www-form-urlencoded sends its JSON in a form field; see [FormPayload].
//
// The SHA-1 header X-Hub-Signature is ignored.
func GitHub(secrets ...string) Preset {
	s := github{}
	for _, secret := range secrets {
		s.keys = append(s.keys, key{[]byte(secret), sha256.New})
	}
	return Preset{
		scheme: s,
		traits: traits{
			name: "github", signature: githubHeader, types: []string{"application/json", formType}, maxBody: largeMaxBody,
			headers: []string{
				"x-github-event", "x-github-delivery", "x-github-hook-id",
				"x-github-hook-installation-target-id", "x-github-hook-installation-target-type",
				"x-github-enterprise-host", "x-github-enterprise-version",
			},
		},
		err: checkSecrets(secrets, func(string) error { return nil }), // GitHub's secrets have no fixed form
	}
}

// github is the [scheme] of [GitHub].
type github struct{ keys []key }

func (g github) verify(h http.Header, body []byte) (time.Time, error) {
	line, err := singleHeader(h, githubHeader)
	if err != nil {
		return time.Time{}, err
	}
	signature, found := strings.CutPrefix(line, "sha256=")
	if !found {
		return time.Time{}, errMalformed
	}
	return time.Time{}, verifyAny(g.keys, [][]byte{fromHex(signature)}, body)
}

func (g github) sign(h http.Header, body []byte, _ time.Time) error {
	h.Set(githubHeader, "sha256="+hex.EncodeToString(g.keys[0].sum(body)))
	return nil
}

func (github) read(h http.Header, body []byte) event {
	found := event{id: h.Get("X-GitHub-Delivery"), kind: h.Get("X-GitHub-Event")}
	found.ping = found.kind == "ping"
	if isType(h.Get("Content-Type"), formType) {
		body, _ = formField(body)
	}
	var e struct {
		Repository struct {
			FullName text `json:"full_name"`
		} `json:"repository"`
		Organization struct {
			Login text `json:"login"`
		} `json:"organization"`
		Installation struct {
			ID text `json:"id"`
		} `json:"installation"`
	}
	decode(body, &e)
	found.variant = githubRecipient(h, string(e.Installation.ID))
	found.key = string(e.Repository.FullName)
	if found.key == "" {
		found.key = string(e.Organization.Login)
	}
	if found.key == "" {
		found.key = githubEntity(found.kind, body)
	}
	return found
}

// githubFamilies locates the key of the events that can lack a repository and an organization. See [eventFamily].
var githubFamilies = families{
	{"installation", "installation/id"},
	{"marketplace_purchase", "marketplace_purchase/account/id"},
	{"sponsorship", "sponsorship/node_id"},
	{"security_advisory", "security_advisory/ghsa_id"},
	{"github_app_authorization", "sender/id"},
}

// githubEntity returns the key of such an event. It names the family, because the ids of two families can be equal.
func githubEntity(eventType string, body []byte) string {
	for _, f := range githubFamilies {
		if strings.HasPrefix(eventType, f.types) {
			return qualified(f.types+":", f.id(body))
		}
	}
	return ""
}

// githubRecipient names the hook or app that a delivery is for, or returns "". The result becomes the
// message's Variant, which the inbox stores with its record. The installation is only a fallback, because
// one app can have many.
func githubRecipient(h http.Header, installation string) string {
	hook, target := h.Get("X-GitHub-Hook-ID"), h.Get("X-GitHub-Hook-Installation-Target-ID")
	switch {
	case hook != "" || target != "":
		return "hook " + hook + "/" + target
	case installation != "":
		return "installation " + installation
	}
	return ""
}

func (github) stable(payload []byte) []byte { return wholePayload(payload) }

// FormPayload extracts the JSON from a GitHub webhook sent as
// application/x-www-form-urlencoded. It returns any other payload unchanged. If
// the form is invalid or does not have exactly one payload field, it returns a
// permanent error.
func FormPayload(msg *handler.Message) ([]byte, error) {
	if !isType(msg.ContentType, formType) {
		return msg.Payload, nil
	}
	field, err := formField(msg.Payload)
	if err != nil {
		return nil, handler.Permanent(fmt.Errorf("read the form of message %.255q: %w", msg.ID, err))
	}
	return field, nil
}

// formField returns the field named payload. It discards the parser's error,
// which would quote the body.
func formField(body []byte) ([]byte, error) {
	form, err := url.ParseQuery(string(body))
	if err != nil || len(form["payload"]) != 1 {
		return nil, errNoField
	}
	return []byte(form["payload"][0]), nil
}
