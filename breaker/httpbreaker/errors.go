package httpbreaker

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/semel-go/semel/internal/redact"
)

// RequestError is the error of a request whose response is missing or
// incomplete.
type RequestError struct {
	Target
	Err     error
	notSent bool
}

// Error names the request and the cause.
func (e *RequestError) Error() string { return e.String() + ": " + redact.Text(e.Err) }

// Unwrap returns Err.
func (e *RequestError) Unwrap() error { return e.Err }

// NotSent reports whether the request failed before it had a connection, so
// that no byte was written.
func (e *RequestError) NotSent() bool { return e.notSent }

// unsentError is the error of a request that has not left the process, although its host is not at fault.
type unsentError struct{ err error }

func (e *unsentError) Error() string { return e.err.Error() }
func (e *unsentError) Unwrap() error { return e.err }
func (*unsentError) NotSent() bool   { return true }

// StatusError is the error for a response with an unsuccessful status.
type StatusError struct {
	Target
	StatusCode int

	// Body holds the first 4 KB of the response, which often give the reason. The error text omits
	// it, because it may echo the request. Add it yourself if the provider's responses are safe to
	// log. The token from [Config.Login] is removed from it, and it is empty for an OAuth login by
	// client credentials.
	Body []byte

	isStoredReply bool
}

// Error names the request and the status. It omits Body.
func (e *StatusError) Error() string {
	text := fmt.Sprintf("%s: status %d", e.Target, e.StatusCode)
	if name := http.StatusText(e.StatusCode); name != "" {
		text += " " + name
	}
	return text
}

// Kind returns the text for [breaker.Stats.LastError].
func (e *StatusError) Kind() string { return fmt.Sprintf("status %d", e.StatusCode) }

// HTTPStatusCode returns StatusCode, for packages that do not import this one.
func (e *StatusError) HTTPStatusCode() int { return e.StatusCode }

// ResponseBody returns Body, for packages that do not import this one.
func (e *StatusError) ResponseBody() []byte { return e.Body }

// Replayed reports whether the response has the header "Idempotent-Replayed: true":
// the host stored it for an earlier request under the same idempotency key.
func (e *StatusError) Replayed() bool { return e.isStoredReply }

func statusError(resp *http.Response) *StatusError {
	return &StatusError{
		Target: targetOf(resp.Request), StatusCode: resp.StatusCode,
		isStoredReply: strings.EqualFold(resp.Header.Get("Idempotent-Replayed"), "true"),
	}
}

// otherLimitError is a rate limit with another status than 429. It shows the ledger a 429, also when the breaker
// counts it as a failure.
type otherLimitError struct{ err *StatusError }

func (e *otherLimitError) Error() string     { return e.err.Error() }
func (e *otherLimitError) Unwrap() error     { return e.err }
func (*otherLimitError) HTTPStatusCode() int { return http.StatusTooManyRequests }

// Target identifies a request without its query and credentials.
type Target struct{ Method, Host, Path string }

func targetOf(req *http.Request) Target {
	if req == nil || req.URL == nil {
		return Target{}
	}
	// A breaker keeps its last failure, and the caller may reuse the memory of the request.
	t := Target{Method: strings.Clone(req.Method), Host: strings.Clone(req.URL.Host), Path: strings.Clone(req.URL.EscapedPath())}
	if t.Method == "" {
		t.Method = http.MethodGet
	}
	const longest = 200
	if len(t.Path) > longest {
		t.Path = t.Path[:longest] + "..."
	}
	return t
}

// String returns method and host. It omits the path, which may be a secret.
func (t Target) String() string { return strings.TrimSpace(t.Method + " " + t.Host) }

var (
	errBadURL = errors.New("find the breaker of a URL: the URL must have the form http://host[:port] or https://host[:port]")
	errNoName = errors.New("find the breaker of a URL: Config.Name returns no name for it: call Breaker with the name")
)

var errNoResponse = errors.New("the base transport returned neither a response nor an error")

// errTimeout ends a request after RequestTimeout.
var errTimeout = timeoutError{}

type timeoutError struct{}

func (timeoutError) Error() string { return "no complete response within the timeout" }
func (timeoutError) Timeout() bool { return true }
