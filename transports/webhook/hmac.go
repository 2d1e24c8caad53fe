package webhook

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

// HMACConfig describes a provider that signs its webhooks with a shared secret and has no built-in
// preset. Secrets and Header are required.
//
// Most providers also need [HMACConfig.Prefix] or [HMACConfig.Encoding] for the form of the signature,
// and [HMACConfig.ID] and [HMACConfig.Type] to find the event's id and type in the body.
type HMACConfig struct {
	// Name is the preset's name, which is used as the endpoint name if [Config.Endpoint] is empty.
	// Defaults to "hmac".
	Name string

	// --- The signature ---

	// Secrets are the currently valid secrets, in the encoding specified by KeyForm.
	Secrets []string

	// KeyForm is the encoding of Secrets: [Text], [Hex], [Base64] or [Base64URL].
	// Defaults to [Text], which uses the bytes unchanged.
	KeyForm Encoding

	// Header is the name of the request header that contains the signature.
	Header string

	// Prefix is the text that precedes each signature, for example "sha256=" or "v1=". Signatures
	// without this prefix are ignored.
	Prefix string

	// Separator is the delimiter between signatures, if the header can contain more than one.
	// Spaces around a separator are ignored. By default, the header contains a single signature.
	Separator string

	// Algorithm is the hash function used for the HMAC. Defaults to [SHA256].
	Algorithm Algorithm

	// Encoding is the signature's encoding: [Hex], [Base64] or [Base64URL]. Defaults to [Hex].
	Encoding Encoding

	// --- The signed content and time ---

	// Template defines the content that is signed. It consists of literal text and the placeholders
	// {id}, {timestamp}, {url} and {body}. Each placeholder may appear at most once, and {body} is
	// required. Defaults to "{body}".
	Template string

	// URL is your endpoint's address as registered with the provider, used for the {url}
	// placeholder in Template. It is never taken from the request, because proxies rewrite the
	// request's URL.
	URL string

	// TimestampHeader is the name of the header that contains the signed timestamp. TimestampUnit
	// is the timestamp's unit, either [time.Second] or [time.Millisecond]. The unit has no default.
	// The placeholder {timestamp} requires both fields. It is an error to set TimestampHeader if
	// the Template has no {timestamp}, because an unsigned time can be forged.
	TimestampHeader string
	TimestampUnit   time.Duration

	// TimestampPrefix is the text that precedes the timestamp, for providers that put the timestamp
	// in the signature header. Use it instead of TimestampHeader. For example, if the header has
	// the form "ts=...;h1=...", the prefix is "ts=". You must also set Separator and Prefix.
	TimestampPrefix string

	// --- Reading the message ---

	// IDHeader is the name of the header that contains the message's id. That id is signed only if
	// Template contains {id}. Otherwise an attacker can send a captured request again with a
	// different id.
	IDHeader string

	// ID, Type, Key, Version and OccurredAt are the locations of those fields in a JSON body. Each
	// is a JSON pointer (RFC 6901), such as "/data/id". OccurredAt must point to a time in one of
	// the forms that the package documentation lists. Version must point to an integer, which may
	// be 0. Use ID if the provider does not send the id in a header.
	ID, Type, Key, Version, OccurredAt string

	// TypeHeader is the name of the header that contains the message's type. That header is not
	// signed.
	TypeHeader string

	// CloudEvents makes the preset read the id, type and time from a CloudEvent in binary or
	// structured mode, instead of using IDHeader or ID. The message's id then consists of the
	// event's source, a space, and the event's id. In binary mode, these attributes are headers, so
	// the signature does not cover them.
	CloudEvents bool

	// Events, if set, extracts the events from a verified request, in the same way as
	// [Provider.Events]. Use it if a request contains several events, or if an id consists of
	// several parts. It replaces the JSON pointers, TypeHeader and CloudEvents. IDHeader is then
	// used only for the placeholder {id}.
	Events func(r *Request) []Event

	// ContentTypes lists the accepted content types. Defaults to application/json
	// and application/cloudevents+json.
	ContentTypes []string
}

// HMAC is the preset of a provider as cfg describes it.
//
// Signed: the parts in [HMACConfig.Template]. Without {id}, an id header can be
// forged. Without {timestamp}, the age of a request is not checked.
//
// Compared between deliveries: all of the body.
func HMAC(cfg HMACConfig) Preset {
	cfg = cfg.withDefaults()
	s := &hmacScheme{cfg: cfg}
	traits := traits{
		name: cfg.Name, signature: http.CanonicalHeaderKey(cfg.Header), types: cfg.ContentTypes, maxBody: defaultMaxBody,
		hasTypeInHeader: cfg.TypeHeader != "",
	}
	for _, name := range []string{cfg.IDHeader, cfg.TypeHeader, cfg.TimestampHeader} {
		if name != "" {
			traits.headers = append(traits.headers, strings.ToLower(name))
		}
	}
	if cfg.hasTimestamp() {
		traits.tolerance = 5 * time.Minute
	}
	err := errors.Join(cfg.validate(), checkSecrets(cfg.Secrets, s.add), s.compile())
	return Preset{scheme: s, traits: traits, hooks: hooks{events: cfg.Events}, err: err}
}

// hmacScheme is the [scheme] that an [HMACConfig] describes: it verifies, reads and signs requests.
type hmacScheme struct {
	cfg   HMACConfig
	parts []part // the parsed Template
	keys  []key  // the decoded Secrets
	paths paths  // the parsed JSON pointers
}

func (c HMACConfig) withDefaults() HMACConfig {
	c.Name = cmp.Or(c.Name, "hmac")
	c.KeyForm = cmp.Or(c.KeyForm, Text)
	c.Algorithm = cmp.Or(c.Algorithm, SHA256)
	c.Encoding = cmp.Or(c.Encoding, Hex)
	c.Template = cmp.Or(c.Template, "{body}")
	if len(c.ContentTypes) == 0 {
		c.ContentTypes = []string{"application/json", cloudEventsJSON}
	}
	c.Secrets, c.ContentTypes = slices.Clone(c.Secrets), slices.Clone(c.ContentTypes)
	for _, name := range []*string{&c.Header, &c.TimestampHeader, &c.IDHeader, &c.TypeHeader} {
		*name = http.CanonicalHeaderKey(*name)
	}
	return c
}

func (c HMACConfig) hasTimestamp() bool { return c.TimestampHeader != "" || c.TimestampPrefix != "" }

func (c HMACConfig) validate() error {
	var errs []error
	refuse := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if c.Header == "" {
		refuse("Header is empty; it must name the header of the signature")
	}
	if c.Algorithm.hash() == nil {
		refuse("Algorithm is %q; it must be %s, %s or %s", c.Algorithm, SHA256, SHA512, SHA1)
	}
	// Only an unknown encoding decodes the empty text to nil.
	if c.Encoding == Text || c.Encoding.bytes("") == nil {
		refuse("Encoding is %q; it must be %s, %s or %s", c.Encoding, Hex, Base64, Base64URL)
	}
	if c.KeyForm.bytes("") == nil {
		refuse("KeyForm is %q; it must be %s, %s, %s or %s", c.KeyForm, Text, Hex, Base64, Base64URL)
	}
	if c.IDHeader != "" && c.ID != "" {
		refuse("IDHeader is %q and ID %q; set only one source for the id", c.IDHeader, c.ID)
	}
	if c.CloudEvents && (c.IDHeader != "" || c.ID != "") {
		refuse("CloudEvents is set; IDHeader and ID must be empty")
	}
	timestampCanBeAPart := c.TimestampHeader == "" && c.Separator != "" && c.Prefix != ""
	if c.TimestampPrefix != "" && !timestampCanBeAPart {
		refuse("TimestampPrefix is %q; it needs Separator and Prefix, and no TimestampHeader", c.TimestampPrefix)
	}
	if c.IDHeader == "" && c.ID == "" && !c.CloudEvents && c.Events == nil {
		refuse("IDHeader and ID are empty; set one of them, or CloudEvents")
	}
	locatesFields := cmp.Or(c.ID, c.Type, c.Key, c.Version, c.OccurredAt, c.TypeHeader) != "" || c.CloudEvents
	if c.Events != nil && locatesFields {
		refuse("Events is set; the JSON pointers, TypeHeader and CloudEvents must be empty")
	}
	if c.TypeHeader != "" && c.Type != "" {
		refuse("TypeHeader is %q and Type %q; set only one source for the type", c.TypeHeader, c.Type)
	}
	signsTime := strings.Contains(c.Template, "{timestamp}")
	if c.hasTimestamp() != signsTime {
		refuse("TimestampHeader is %q and Template %q; the time must be signed with {timestamp}, and {timestamp} needs its header or TimestampPrefix", c.TimestampHeader, c.Template)
	}
	if signsTime && c.TimestampUnit != time.Second && c.TimestampUnit != time.Millisecond {
		refuse("TimestampUnit is %s; it must be time.Second or time.Millisecond", c.TimestampUnit)
	}
	if strings.Contains(c.Template, "{id}") && c.IDHeader == "" {
		refuse("Template has {id}; it needs IDHeader")
	}
	if strings.Contains(c.Template, "{url}") != (c.URL != "") {
		refuse("URL is %q and Template %q; {url} and URL must be set together", c.URL, c.Template)
	}
	return errors.Join(errs...)
}

// add decodes a secret and adds it to the keys. [checkSecrets] puts "secret N" before its error.
func (s *hmacScheme) add(secret string) error {
	raw := s.cfg.KeyForm.bytes(secret)
	if len(raw) == 0 {
		return fmt.Errorf("is not valid %s", s.cfg.KeyForm)
	}
	s.keys = append(s.keys, key{raw, s.cfg.Algorithm.hash()})
	return nil
}

// compile parses the template and the JSON pointers.
func (s *hmacScheme) compile() (err error) {
	s.parts, err = parseTemplate(s.cfg.Template)
	if err != nil {
		return err
	}
	s.paths, err = parsePaths(s.cfg)
	return err
}

func (s *hmacScheme) verify(h http.Header, body []byte) (signed time.Time, err error) {
	line, err := singleHeader(h, s.cfg.Header)
	if err != nil {
		return signed, err
	}
	texts, err := splitList(line, s.cfg.Separator)
	if err != nil {
		return signed, err
	}
	var signatures [][]byte
	for _, text := range texts {
		if encoded, ok := cutPrefix(text, s.cfg.Prefix); ok {
			signatures = append(signatures, s.cfg.Encoding.bytes(encoded))
		}
	}

	var at string
	if s.cfg.hasTimestamp() {
		at, err = s.timestamp(h, texts)
		if err != nil {
			return signed, err
		}
		signed, err = parseUnixTime(at, s.cfg.TimestampUnit)
		if err != nil {
			return signed, err
		}
	}

	parts, err := s.fill(h, at, body)
	if err != nil {
		return signed, err
	}
	return signed, verifyAny(s.keys, signatures, parts...)
}

// timestamp returns the signed time, from its own header or from the parts of Header.
func (s *hmacScheme) timestamp(h http.Header, parts []string) (string, error) {
	if s.cfg.TimestampHeader != "" {
		return singleHeader(h, s.cfg.TimestampHeader)
	}
	var found []string
	for _, part := range parts {
		if at, ok := cutPrefix(part, s.cfg.TimestampPrefix); ok {
			found = append(found, at)
		}
	}
	if len(found) != 1 {
		return "", errMalformed
	}
	return found[0], nil
}

func (s *hmacScheme) sign(h http.Header, body []byte, at time.Time) error {
	stamp, prefix := strconv.FormatInt(at.Unix(), 10), s.cfg.Prefix
	if s.cfg.TimestampUnit == time.Millisecond {
		stamp = strconv.FormatInt(at.UnixMilli(), 10)
	}
	switch {
	case s.cfg.TimestampHeader != "":
		h.Set(s.cfg.TimestampHeader, stamp)
	case s.cfg.TimestampPrefix != "":
		prefix = s.cfg.TimestampPrefix + stamp + s.cfg.Separator + prefix
	}
	parts, err := s.fill(h, stamp, body)
	if err != nil {
		return fmt.Errorf("set exactly one %s header before signing: %w", s.cfg.IDHeader, err)
	}
	h.Set(s.cfg.Header, prefix+s.cfg.Encoding.text(s.keys[0].sum(parts...)))
	return nil
}

func (s *hmacScheme) read(h http.Header, body []byte) event {
	found := s.paths.read(body)
	if s.cfg.CloudEvents {
		found.readCloudEvent(h)
	}
	if s.cfg.IDHeader != "" {
		found.id = h.Get(s.cfg.IDHeader)
	}
	if s.cfg.TypeHeader != "" {
		found.kind = h.Get(s.cfg.TypeHeader)
	}
	return found
}

func (*hmacScheme) stable(payload []byte) []byte { return wholePayload(payload) }
