package provider

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/internal/provider/request"
)

// Config describes a provider. Take its values from the provider's documentation.
//
// If the provider has an HTTP API, set URL. To make a [Call], you must also set Calls, and usually
// KeyHeader.
type Config struct {
	// URL is the base URL for every [Request], such as "https://api.example.com/v1". Set it even if
	// an SDK sends the requests. Leave it empty only if the provider uses another protocol, such as
	// SMTP or gRPC.
	URL string

	// Name is the name of the provider's circuit breaker in logs and metrics. All providers and
	// processes that use the same name also share one rate limit. The name must not contain a
	// secret. You must set it if the provider has no URL. Defaults to the host in URL.
	Name string

	// Header contains headers to send with every [Request], such as an API key. They are not added
	// to requests that an SDK sends.
	Header http.Header

	// OAuth, if set, holds the OAuth client credentials used to log in to the provider. All calls
	// in a process share one token, until it expires or the provider rejects it. The token is sent
	// only to the host in URL. A login counts towards Rate. Defaults to no login.
	OAuth *clientcredentials.Config

	// KeyHeader is the header in which the provider expects the idempotency key, such as
	// "Idempotency-Key". There is no default, because a provider would ignore a wrong header, and
	// would then execute every repeated request. Leave it empty if the provider does not support
	// keys, if it expects them in the body, or if an SDK sends them.
	KeyHeader string

	// Calls describes how the provider treats a repeated request. Use a preset, such as
	// [calls.Stripe], or set KeyTTL to the time for which the provider remembers an idempotency
	// key. If the provider does not support keys, set KeyTTL to [calls.NoKeys]. Leave the field
	// WasItDone nil, and set [Call.WasItDone] instead.
	Calls calls.Options

	// Rate is the maximum number of requests that can start in any period of length Per, across all
	// processes. Messages over the limit wait, and the wait does not count as an attempt. See
	// [calls.Ledger.Rate]. You can set a rate only if you set URL. Defaults to no limit.
	Rate int

	// Per is the time window for Rate. Defaults to one second.
	Per time.Duration

	// Ledger configures the call ledger, the table in which Semel records calls. If your consumer
	// has a Schema or a Codec, set the same ones here.
	Ledger calls.Config

	// Transport contains advanced settings for the HTTP client and circuit breaker. Unless you set
	// them, its RequestTimeout is Calls.Timeout, and its TokenHosts contains only URL. If you call
	// the provider for many accounts, set Transport.Name instead of [Config.Name], so that each
	// account has its own breaker and rate limit.
	Transport httpbreaker.Config
}

func (c *Config) validate() error {
	return errors.Join(c.checkURL(), c.checkName(), c.checkRate(), c.checkLogin(), c.checkKeyHeader(), c.checkHeader(), checkOptions(c.Calls))
}

// checkURL never quotes the URL, which may hold a secret.
func (c *Config) checkURL() error {
	switch {
	case c.URL == "" && (c.KeyHeader != "" || len(c.Header) > 0):
		return errors.New("KeyHeader and Header need URL")
	case c.URL == "":
		return nil
	case !isHTTP(c.URL) || strings.ContainsAny(c.URL, "?#"):
		return errors.New(`URL must be an http or https URL without a query, such as "https://api.example.com/v1"`)
	}
	if checkEscapes(c.URL) != nil {
		return errors.New("the path of URL has a space or another character that must be escaped")
	}
	return nil
}

func isHTTP(rawURL string) bool {
	u, err := url.Parse(rawURL)
	return err == nil && (u.Scheme == "https" || u.Scheme == "http") && u.Hostname() != ""
}

func (c *Config) checkName() error {
	switch {
	case c.URL == "" && c.Name == "":
		return errors.New(`URL is empty: set it, or set a Name such as "mail" if the provider does not speak HTTP`)
	case c.Name != "" && c.Transport.Name != nil:
		return errors.New("both Name and Transport.Name are set: keep one")
	}
	return nil
}

func (c *Config) checkRate() error {
	hasTransportRate := request.ScheduleOf(c.Transport.MaxRate) != nil
	switch {
	case c.Rate < 0 || c.Per < 0:
		return fmt.Errorf("the Rate is %d in %s; neither may be negative", c.Rate, c.Per)
	case c.Rate == 0 && c.Per > 0:
		return errors.New("the period Per is set, but Rate is not")
	case c.Rate > 0 && hasTransportRate:
		return errors.New("both Rate and Transport.MaxRate are set: keep one")
	case c.URL == "" && (c.Rate > 0 || hasTransportRate):
		return errors.New("a Rate needs URL, because it limits only HTTP requests: for an SDK, set URL and give the SDK the result of SDKClient")
	}
	return nil
}

func (c *Config) checkLogin() error {
	switch {
	case c.URL == "" && (c.OAuth != nil || c.Transport.Login != nil):
		return errors.New("a login needs URL, whose host gets the token")
	case c.OAuth == nil:
		return nil
	case c.Transport.Login != nil:
		return errors.New("both OAuth and Transport.Login are set: keep one")
	case !isHTTP(c.OAuth.TokenURL):
		return errors.New("OAuth.TokenURL must be an http or https URL")
	case c.OAuth.AuthStyle == oauth2.AuthStyleAutoDetect && c.Rate > 0 && c.Per/time.Duration(c.Rate) > time.Second:
		return errors.New("OAuth.AuthStyle is not set, and Rate is too low for the two logins that detect it: " +
			"set oauth2.AuthStyleInHeader or oauth2.AuthStyleInParams")
	}
	return nil
}

func (c *Config) checkKeyHeader() error {
	switch {
	case c.KeyHeader == "":
		return nil
	case !isHeaderName(c.KeyHeader):
		return fmt.Errorf(`KeyHeader is %q; it must be the name of a header, such as "Idempotency-Key"`, c.KeyHeader)
	case c.Calls.KeyTTL <= 0:
		return errors.New("KeyHeader is set, but Calls.KeyTTL is not positive: set that to the time for which the provider remembers a key, " +
			"or remove KeyHeader if it has no idempotency keys")
	}
	return c.checkPreset(c.Calls)
}

// checkPreset refuses a KeyHeader that the provider of the preset o would ignore.
func (c *Config) checkPreset(o calls.Options) error {
	ofPreset := request.ExtrasOf(&o).KeyHeader
	if c.KeyHeader != "" && ofPreset != "" && !strings.EqualFold(c.KeyHeader, ofPreset) {
		return fmt.Errorf("KeyHeader is %q, but the provider of the preset reads only %q", c.KeyHeader, ofPreset)
	}
	return nil
}

// checkHeader never quotes a header, which may hold a secret.
func (c *Config) checkHeader() error {
	for name, values := range c.Header {
		switch {
		case !isHeaderName(name):
			return errors.New("a name in Header is invalid")
		case strings.EqualFold(name, c.KeyHeader):
			return fmt.Errorf("the header %s would give all calls one idempotency key: remove it from Header", name)
		case strings.ContainsAny(strings.Join(values, ""), "\r\n\x00"):
			return fmt.Errorf("the value of %s in Header has a line break or a NUL: trim it", name)
		}
	}
	return nil
}

func isHeaderName(name string) bool {
	return name != "" && !strings.ContainsFunc(name, func(r rune) bool {
		return r <= ' ' || r > '~' || strings.ContainsRune(`"(),/:;<=>?@[\]{}`, r)
	})
}

func checkOptions(o calls.Options) error {
	if o.WasItDone != nil {
		return errors.New("the options have a WasItDone: set Call.WasItDone instead, which returns a typed result")
	}
	return nil
}

// checkRequestOptions returns an error if the provider's own client cannot send requests with the options o.
func (c *Config) checkRequestOptions(o calls.Options) error {
	if o.KeyTTL > 0 && !o.KeyInBody && c.KeyHeader == "" {
		return fmt.Errorf("the provider has idempotency keys, but nothing sends them: set Config.KeyHeader, such as %q, "+
			"or set KeyInBody and use RequestWithKey", cmp.Or(request.ExtrasOf(&o).KeyHeader, "Idempotency-Key"))
	}
	return c.checkPreset(o)
}
