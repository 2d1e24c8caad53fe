package httpbreaker

import (
	"bytes"
	"io"
	"net/http"
	"time"
)

// maxPeek is how many bytes of a body [Config.RateLimit] can read.
const maxPeek = 64 << 10

// signal is a response's status and requested delay, whichever form the provider uses.
type signal struct {
	// status is 429 for every form of a rate limit.
	status int

	// delay is valid if asked is set.
	delay time.Duration
	asked bool

	// custom reports that [Config.RateLimit] has recognised the response.
	custom bool
}

// signalOf reads the status, Retry-After and the headers of quotas. A 403 that names a delay becomes a 429,
// because providers such as GitHub report a rate limit with 403.
func signalOf(resp *http.Response) signal {
	s, now := signal{status: resp.StatusCode}, time.Now()
	if isSuccess(s.status) {
		return s
	}
	s.delay, s.asked = retryAfter(resp.Header, now)
	if s.status != http.StatusTooManyRequests && s.status != http.StatusForbidden {
		return s
	}
	if !s.asked {
		s.delay, s.asked = quotaReset(resp, now)
	}
	if s.asked {
		s.status = http.StatusTooManyRequests
	}
	return s
}

// signalOf is the function signalOf, but asks [Config.RateLimit] first. It may replace resp.Body, so that
// the caller of the transport still gets the whole body.
func (c *Config) signalOf(resp *http.Response) signal {
	if c.RateLimit == nil || resp.StatusCode == http.StatusSwitchingProtocols {
		return signalOf(resp)
	}

	// RateLimit gets a copy of the response. The bytes that it reads are kept in seen, and the caller of the
	// transport reads them again before the rest.
	shown := *resp
	if resp.Body != http.NoBody {
		source, seen := &stickyReader{source: resp.Body}, new(bytes.Buffer)
		shown.Body = io.NopCloser(io.TeeReader(io.LimitReader(source, maxPeek), seen))
		resp.Body = struct {
			io.Reader
			io.Closer
		}{io.MultiReader(seen, source), resp.Body}
	}
	wait, limited := c.RateLimit(&shown)
	if !limited {
		return signalOf(resp)
	}

	// Read the delay from the headers as if the status were 429.
	s := signalOf(&http.Response{StatusCode: http.StatusTooManyRequests, Header: resp.Header})
	if wait > 0 {
		s.delay, s.asked = min(wait, longestDelay), true
	}
	s.custom = true
	return s
}

// stickyReader repeats its first error. If Config.RateLimit has met a read error, the caller of the
// transport must get it too, and not mistake an incomplete body for a complete one.
type stickyReader struct {
	source io.Reader
	err    error
}

func (r *stickyReader) Read(p []byte) (n int, _ error) {
	if r.err == nil {
		n, r.err = r.source.Read(p)
	}
	return n, r.err
}
