package webhook

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/semel-go/semel/handler"
)

// Preset describes a provider's signature scheme, secrets and message format.
// Create one with the function of a provider, such as [Stripe], or with [HMAC] or [Custom].
// It is immutable and safe for concurrent use.
//
// These constructors return no error. [NewHandler] and [Preset.Sign] report
// malformed secrets.
//
// The documentation of the presets uses these labels:
//
//   - Signed: the parts of a request that the signature covers. Trust no others.
//   - The message: the provider's fields that become id, type, key and time.
//   - Compared between deliveries: the content that must be the same when an id arrives again.
//     If it differs, the message is a mismatch. See [handler.Message.Stable].
//   - The trap: a property of the provider that a handwritten receiver often misses.
type Preset struct {
	scheme scheme
	hooks  hooks // functions that replace methods of scheme
	traits traits
	err    error // the fault of the constructor's arguments, which NewHandler and Sign report
}

const (
	// defaultMaxBody leaves room for a list of events, or an object with much metadata.
	// Either can reach 1 MB, and few providers state a limit.
	defaultMaxBody = 5 << 20

	// largeMaxBody equals the default of the inbox's MaxPayload. A larger body would become a dead letter.
	largeMaxBody = 25 << 20

	// longRetention covers manual resends for 90 days, the longest time that any of the
	// providers states. It also applies to those that state no limit.
	longRetention = 92 * 24 * time.Hour
)

// traits are the fixed properties of a provider.
type traits struct {
	name string

	// signature is the name of the signature header.
	signature string

	// headers lists the headers to store, in lower case.
	headers []string

	// types lists the accepted content types.
	types []string

	maxBody int64

	// tolerance is the default of [Config.Tolerance]. It is 0 if the provider
	// signs no time.
	tolerance time.Duration

	// timeout is the default of [Config.Timeout], well below the provider's limit.
	// It is 0 if the general default is short enough.
	timeout time.Duration

	// retention is the time for which the inbox should keep the records of these messages:
	// the longest time in which the provider sends a copy, plus two days.
	// It is 0 if the provider is unknown, or the inbox's default is enough.
	retention time.Duration

	// live is set if the provider's events distinguish live mode from test mode.
	live bool

	// hasTypeInHeader is set if [HMACConfig.TypeHeader] is.
	hasTypeInHeader bool

	// isStripe is set for the presets that [Config.StripeSandbox] concerns.
	isStripe bool

	// answer is the body of a response with status 200.
	answer string

	// typeAdvice ends the text of the response to a wrong content type.
	typeAdvice string

	// tokens are secrets in the endpoint's URL. A proxy may copy the URL into a header, so a header that
	// contains a token is not stored.
	tokens []string
}

// scheme is the provider-specific behaviour.
type scheme interface {
	// verify returns the signed time, or the zero time if the provider signs none.
	// Any error rejects the request. It must not parse body.
	verify(h http.Header, body []byte) (time.Time, error)

	// read extracts the event from a verified request. Missing fields stay empty.
	read(h http.Header, body []byte) event

	// sign sets the headers that verify checks.
	sign(h http.Header, body []byte, at time.Time) error

	// stable is the part of a payload that is the same in every copy, never nil.
	stable(payload []byte) []byte
}

// event holds the facts that a preset has read about one notification. They become fields of the message,
// where kind is the Type. variant names the shape of the payload, such as Stripe's API version: see
// [handler.Message.Variant].
type event struct {
	id, kind string
	key      string
	variant  string
	version  int64
	occurred time.Time

	// versionZero is set if the body states version 0. Without it, a version of 0 means that there is none.
	versionZero bool

	// keyLacksAccount is set if [Stripe] has read an event that needs [StripeConnect].
	keyLacksAccount bool

	// test is set for an event of the provider's test mode.
	test bool

	// connectedTest is set if an event of Stripe's connected accounts states that it is in test mode.
	// Unlike other test events, it also reaches a live endpoint.
	connectedTest bool

	// ping is set for an event that only tests the endpoint, such as GitHub's ping. The [Handler] ignores
	// it unless [Config.Types] lists its type.
	ping bool
}

// Name returns the provider's name, which is the default of [Config.Endpoint].
func (p Preset) Name() string { return p.traits.name }

// Fingerprint returns the part of the payload that is identical in every delivery
// of a message. That is the whole payload, unless the preset says otherwise. A
// [Handler] passes it to the inbox as [handler.Message.Stable]. Set
// inbox.Config.Fingerprint only to compare something else.
func (p Preset) Fingerprint(msg *handler.Message) []byte {
	if p.scheme == nil {
		return wholePayload(msg.Payload)
	}
	if p.hooks.events != nil && msg.Stable != nil { // [Provider.Events] has chosen the part, in [Event.Stable]
		return msg.Stable
	}
	return p.scheme.stable(msg.Payload)
}

// wholePayload returns payload, but never nil, which would disable the comparison.
func wholePayload(payload []byte) []byte {
	if payload == nil {
		return []byte{}
	}
	return payload
}

// Sign signs r as the provider would at the given time, for use in tests. It
// sets the signature and timestamp headers, using the first secret. Set all
// other signed headers before calling it. Sign reads the body of r and restores
// it. If the provider signs in the body or the query, Sign changes that part.
func (p Preset) Sign(r *http.Request, at time.Time) error {
	if err := p.check(); err != nil {
		return fmt.Errorf("sign a request as %s: %w", p.traits.name, err)
	}
	var body []byte
	if r.Body != nil {
		var err error
		body, err = io.ReadAll(r.Body)
		if err != nil {
			return fmt.Errorf("sign a request as %s: read its body: %w", p.traits.name, err)
		}
		setBody(r, body)
	}
	if err := p.sign(r, body, at); err != nil {
		return fmt.Errorf("sign a request as %s: %w", p.traits.name, err)
	}
	return nil
}

func (p Preset) sign(r *http.Request, body []byte, at time.Time) error {
	if p.hooks.sign == nil {
		return p.scheme.sign(r.Header, body, at)
	}
	signed := newRequest(r, body)
	if err := p.hooks.sign(signed, at); err != nil {
		return err
	}
	r.Header, r.URL.RawQuery = signed.Header, signed.Query.Encode()
	setBody(r, signed.Body)
	return nil
}

func setBody(r *http.Request, body []byte) {
	r.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(body)), nil }
	r.Body, _ = r.GetBody()
	r.ContentLength = int64(len(body))
}

// failing returns p with err added to the faults of its constructor's arguments. err may be nil.
func (p Preset) failing(err error) Preset {
	p.err = errors.Join(p.err, err)
	return p
}

func (p Preset) check() error {
	if p.scheme == nil {
		return errors.New("preset is empty: make one with Stripe, Paddle, GitHub, StandardWebhooks or HMAC")
	}
	return p.err
}
