// Package httpconn decides how Semel's own HTTP clients open, keep and replace their connections.
// It imports net/http, so packages that work without HTTP must not import it.
package httpconn

import (
	"cmp"
	"net"
	"net/http"
	"time"
)

const (
	// maxIdlePerHost replaces net/http's default of 2. With so few idle connections, most calls of
	// concurrent workers would need a new handshake.
	maxIdlePerHost = 100

	// maxIdleTime is below the 5 s after which common servers drop an idle connection. If the client
	// has not noticed the drop, its next call on each such connection has an unknown outcome.
	maxIdleTime = 4 * time.Second

	// pingTimeout is the time for the answer to a ping.
	pingTimeout = 3 * time.Second
)

// NewTransport returns a clone of [http.DefaultTransport] for requests that the caller ends after
// requestTimeout. A negative timeout means no limit. If the application has set the size of the
// pool for a host, or the times of pings, the clone keeps those settings.
func NewTransport(connectTimeout, requestTimeout time.Duration) *http.Transport {
	t := &http.Transport{Proxy: http.ProxyFromEnvironment, ForceAttemptHTTP2: true}
	if standard, ok := http.DefaultTransport.(*http.Transport); ok {
		t = standard.Clone()
	}
	connectTimeout = max(connectTimeout, 0)
	t.DialContext = (&net.Dialer{Timeout: connectTimeout, KeepAlive: 30 * time.Second}).DialContext
	t.TLSHandshakeTimeout = connectTimeout
	if t.MaxIdleConnsPerHost == 0 {
		t.MaxIdleConnsPerHost = maxIdlePerHost
		t.IdleConnTimeout = min(cmp.Or(t.IdleConnTimeout, maxIdleTime), maxIdleTime)
	}
	enablePings(t, requestTimeout)
	return t
}

// enablePings makes t close a silent HTTP/2 connection. All requests to a host share that
// connection, and a timeout ends only the request.
//
// Some servers ignore pings, and a lost ping fails all requests in progress. So the ping waits for
// the longest silence of a healthy connection: its idle time, followed by the slowest answer.
func enablePings(t *http.Transport, requestTimeout time.Duration) {
	silence := maxIdleTime + requestTimeout
	if silence <= maxIdleTime { // there is no timeout, or one so long that the sum overflows
		return
	}
	t.HTTP2 = cmp.Or(t.HTTP2, &http.HTTP2Config{})
	t.HTTP2.SendPingTimeout = cmp.Or(t.HTTP2.SendPingTimeout, silence)
	// If the application pings earlier, wait longer for the answer, so that the sum still covers silence.
	t.HTTP2.PingTimeout = cmp.Or(t.HTTP2.PingTimeout, max(pingTimeout, silence-t.HTTP2.SendPingTimeout))
}
