package webhook

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
)

// Provider describes a provider that [HMAC] cannot describe, for example one that signs
// single fields. Name, Verify and Events are required. The functions must be safe for
// concurrent use.
type Provider struct {
	// Name is the default of [Config.Endpoint].
	Name string

	// ContentTypes lists the accepted content types. Defaults to application/json.
	ContentTypes []string

	// Signature names the header that holds the signature, if any. It is never stored.
	Signature string

	// Headers lists the request headers to copy into each message.
	Headers []string

	// Tolerance is the default of [Config.Tolerance]. Leave it 0 if Verify returns no time.
	Tolerance time.Duration

	// Live states that Events sets [Event.Test], which [Config.RequireLive] needs.
	Live bool

	// Answer is the body of every response with status 200. Defaults to no body.
	Answer string

	// Verify checks that the provider sent r, and returns the signed time, if any.
	// Any client can reach it, so it must limit its work and compare in constant time.
	// It must return when ctx ends, which happens after [Config.Timeout].
	//
	// An error gives status 401, and its text is discarded. A timeout, or an error marked
	// with handler.Unavailable, gives status 503. That error is logged, so it must hold no secret.
	Verify func(ctx context.Context, r *Request) (signed time.Time, err error)

	// Events returns the events of a verified request, in order. Each becomes a message.
	// With no events, the request gets status 200 and nothing is stored. If Events cannot
	// read the body, it must therefore return one zero Event, which becomes a dead letter.
	Events func(r *Request) []Event

	// Sign, if set, implements [Preset.Sign]. It may change any part of r.
	Sign func(r *Request, at time.Time) error
}

// Request holds the parts of a provider's request. Only [Provider.Sign] may modify it.
type Request struct {
	Header http.Header

	// Query is the query of the URL. It is never stored or logged. A request
	// whose query exceeds 8 KB gets status 401 before it reaches [Provider.Verify].
	Query url.Values

	// Body holds the raw bytes, at most [Config.MaxBody].
	Body []byte
}

// Event is one notification in a request. Only ID is required.
type Event struct {
	// ID is equal in all deliveries of this notification, and in no other notification.
	// The id of a payment is not enough, because its refund often has the same.
	// An event without an ID becomes a dead letter.
	ID string

	// Type, Key, Version and OccurredAt become those fields of the message.
	Type, Key  string
	Version    int64
	OccurredAt time.Time

	// Test marks an event of the provider's test mode. See [Config.RequireLive].
	Test bool

	// Payload and ContentType default to the body and the content type of the request.
	// If a request holds several events, set Payload to the part that belongs to this one.
	Payload     []byte
	ContentType string

	// Stable is the content that is equal in all deliveries. A delivery with other content is a
	// mismatch. Defaults to Payload.
	Stable []byte
}

// Custom is the preset of the provider that p describes. [NewHandler] reports an
// incomplete description.
func Custom(p Provider) Preset {
	if len(p.ContentTypes) == 0 {
		p.ContentTypes = []string{"application/json"}
	}
	return Preset{
		scheme: custom{},
		hooks:  hooks{verify: p.Verify, events: p.Events, sign: p.Sign},
		traits: traits{
			name: p.Name, signature: http.CanonicalHeaderKey(p.Signature), headers: slices.Clone(p.Headers),
			types: slices.Clone(p.ContentTypes), maxBody: defaultMaxBody, tolerance: p.Tolerance, live: p.Live, answer: p.Answer,
		},
		err: p.validate(),
	}
}

func (p Provider) validate() error {
	var errs []error
	if p.Name == "" || p.Verify == nil || p.Events == nil {
		errs = append(errs, errors.New("a Provider needs Name, Verify and Events"))
	}
	for _, name := range p.Headers {
		if slices.Contains(neverKept[:], strings.ToLower(name)) {
			errs = append(errs, fmt.Errorf("a Provider's Headers has %.80q; authentication headers cannot be stored", name))
		}
	}
	return errors.Join(errs...)
}

// hooks are the functions of a [Provider]. Each one that is set replaces a method of
// the preset's scheme.
type hooks struct {
	verify func(context.Context, *Request) (time.Time, error)
	events func(*Request) []Event
	sign   func(*Request, time.Time) error
}

// custom is the [scheme] of a preset whose hooks do the work. The hooks always replace its verify and read.
// Its sign runs only if [Provider.Sign] is nil.
type custom struct{}

func (custom) verify(http.Header, []byte) (time.Time, error) { return time.Time{}, errWrong }

func (custom) read(http.Header, []byte) event { return event{} }

func (custom) stable(payload []byte) []byte { return wholePayload(payload) }

func (custom) sign(http.Header, []byte, time.Time) error {
	return errors.New("its Provider has no function Sign")
}

func newRequest(r *http.Request, body []byte) *Request {
	return &Request{Header: r.Header, Query: r.URL.Query(), Body: body}
}

// callback joins e with the request that it came in.
func (e Event) callback(header http.Header, body []byte) callback {
	if e.Payload != nil {
		body = e.Payload
	}
	return callback{
		header: header, body: body, stable: e.Stable, contentType: e.ContentType,
		event: event{id: e.ID, kind: e.Type, key: e.Key, version: e.Version, occurred: e.OccurredAt, test: e.Test},
	}
}
