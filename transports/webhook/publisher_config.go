package webhook

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/misread"
	"github.com/semel-go/semel/internal/provider/httpconn"
)

// PublisherConfig holds the optional settings of a [Publisher]. The zero value is ready to use.
type PublisherConfig struct {
	// MoreSecrets are additional signing secrets, each of which adds a signature to every request.
	// Use them while you rotate a secret, to sign with both the old and the new one.
	MoreSecrets []string

	// IdempotencyKey returns the value of the Idempotency-Key header for a message. The value can
	// have up to 255 printable ASCII characters, and must be the same in every attempt. If it is
	// empty, the header is omitted. The function must be safe for concurrent use, and must not
	// modify the message. Defaults to the message's id.
	IdempotencyKey func(msg *handler.Message) string

	// Concurrency is the maximum number of concurrent requests. Additional messages wait for up to
	// half of their attempt's timeout. A relay never exceeds this limit. Defaults to 100.
	Concurrency int

	// ConnectTimeout is the timeout for establishing a connection, and for the TLS handshake that
	// follows. It applies only to the default Transport. Defaults to 3 seconds.
	ConnectTimeout time.Duration

	// RequestTimeout is the timeout from the start of a request until the response status arrives.
	// A request may also use at most 90% of the time that remains for its attempt. That lets the
	// publisher distinguish an endpoint that hangs from an attempt that has run out of time.
	// Defaults to 20 seconds.
	RequestTimeout time.Duration

	// AllowPlain allows unencrypted http URLs for remote hosts. An intermediary can then read the
	// events, and forge confirmations.
	AllowPlain bool

	// Transport is the HTTP transport used to send requests. Set it to use a proxy or your own
	// certificates. It must not follow redirects or resend requests. Defaults to a transport that
	// applies ConnectTimeout and closes idle or unresponsive connections, like the one in package
	// httpbreaker.
	Transport http.RoundTripper

	// Clock returns the current time, which is used as the signature's timestamp. Defaults to
	// [time.Now].
	Clock func() time.Time

	// Logger receives a log message when the endpoint repeatedly rejects the signature. Defaults to
	// [slog.Default].
	Logger *slog.Logger
}

func (c PublisherConfig) withDefaults() PublisherConfig {
	c.Concurrency = cmp.Or(c.Concurrency, 100)
	c.ConnectTimeout = cmp.Or(c.ConnectTimeout, 3*time.Second)
	c.RequestTimeout = cmp.Or(c.RequestTimeout, 20*time.Second)
	if c.Clock == nil {
		c.Clock = time.Now
	}
	c.Logger = display.BoundedLogger(cmp.Or(c.Logger, slog.Default()))
	if c.Transport == nil {
		c.Transport = c.transport()
	}
	return c
}

func (c PublisherConfig) validate() error {
	var errs []error
	if c.Concurrency < 1 || c.Concurrency > 10_000 {
		errs = append(errs, fmt.Errorf("Concurrency is %d; it must be between 1 and 10000", c.Concurrency)) //nolint:staticcheck // the name of a field
	}
	for _, f := range []struct {
		name  string
		value time.Duration
	}{{"ConnectTimeout", c.ConnectTimeout}, {"RequestTimeout", c.RequestTimeout}} {
		if f.value < time.Millisecond || f.value > 5*time.Minute {
			errs = append(errs, fmt.Errorf("%s is %s; it must be between 1ms and 5m0s", f.name, f.value))
		}
	}
	return errors.Join(errs...)
}

// transport keeps an idle connection for each concurrent request. It disables
// compression, because response bodies are unused.
func (c PublisherConfig) transport() *http.Transport {
	t := httpconn.NewTransport(c.ConnectTimeout, c.RequestTimeout)
	t.MaxIdleConns, t.MaxIdleConnsPerHost = 0, c.Concurrency
	t.DisableCompression = true
	t.ForceAttemptHTTP2 = true
	return t
}

// address is the destination of a publisher.
type address struct {
	url *url.URL

	// user is sent as basic authentication, unless it is nil.
	user *url.Userinfo

	// redacted is the URL in a form that is safe for errors and logs.
	redacted string
}

// parseAddress parses and checks the endpoint's URL. Its errors never quote the URL, which may contain a
// password.
func parseAddress(text string, allowPlain bool) (address, error) {
	u, err := url.Parse(text)
	if err != nil || !isHTTPURL(u) || misread.URL(text) {
		return address{}, errors.New("URL must be like https://host/path" + misread.Advice)
	}
	if u.Scheme == "http" && !allowPlain && !isLoopback(u.Hostname()) {
		return address{}, fmt.Errorf("URL uses %s without TLS, so events can be read and confirmations forged: use https, or explicitly allow plain HTTP", u.Hostname())
	}
	user := u.User
	u.User, u.Fragment, u.RawFragment = nil, "", ""
	return address{url: u, user: user, redacted: redacted(u)}, nil
}

func isHTTPURL(u *url.URL) bool {
	return u.Hostname() != "" && (u.Scheme == "https" || u.Scheme == "http")
}

// redacted returns the scheme and host of u, because any other part may be a secret.
func redacted(u *url.URL) string {
	const longest = 200
	text := (&url.URL{Scheme: u.Scheme, Host: u.Host}).String()
	return text[:min(len(text), longest)]
}

func isLoopback(host string) bool {
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	ip := net.ParseIP(host)
	return host == "localhost" || strings.HasSuffix(host, ".localhost") || ip != nil && ip.IsLoopback()
}
