package provider

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"slices"

	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/internal/redact"
)

// maxResponse bounds the memory for one response, after its decompression.
const maxResponse = 16 << 20

var byteOrderMark = []byte("\uFEFF")

// response is a response that may have a result.
type response struct {
	status int

	// body is cut after maxResponse + 1 bytes.
	body []byte

	// refusal is the error of [httpbreaker.Check], and nil for a success.
	refusal error
}

// exchange sends req. It returns a response if that has a 2xx or one of the listed statuses, and otherwise
// the error of [httpbreaker.Check].
func (p *Provider) exchange(req *http.Request, listed ...int) (*response, error) {
	resp, err := p.client.Do(req)
	if err != nil {
		return nil, redact.URLs(err)
	}
	isListed := slices.Contains(listed, resp.StatusCode)
	if !isListed {
		if err := httpbreaker.Check(resp); err != nil {
			return nil, err
		}
	}

	r := &response{status: resp.StatusCode}
	r.body, err = readBody(resp)
	if err != nil {
		return nil, err
	}
	if isListed { // Check keeps only the beginning of a body, so it comes second
		resp.Body = io.NopCloser(bytes.NewReader(r.body))
		r.refusal = httpbreaker.Check(resp)
	}
	return r, nil
}

func readBody(resp *http.Response) ([]byte, error) {
	defer func() { _ = resp.Body.Close() }()
	var body bytes.Buffer
	body.Grow(int(min(max(resp.ContentLength, 0), maxResponse)) + bytes.MinRead)
	_, err := body.ReadFrom(io.LimitReader(resp.Body, maxResponse+1))
	return body.Bytes(), err
}

// isHTML reports whether the body is a web page. It ignores Content-Type, because some providers send
// their JSON as text/html.
func (r *response) isHTML() bool {
	text := skipProlog(bytes.TrimPrefix(r.body, byteOrderMark))
	return slices.ContainsFunc([]string{"<!doctype html", "<html"}, func(start string) bool {
		return len(text) >= len(start) && bytes.EqualFold(text[:len(start)], []byte(start))
	})
}

// skipProlog removes the spaces, comments and XML declaration that can precede the start of a page.
func skipProlog(text []byte) []byte {
	for {
		text = bytes.TrimLeft(text, " \t\r\n\f")
		switch {
		case bytes.HasPrefix(text, []byte("<!--")):
			_, text, _ = bytes.Cut(text, []byte("-->"))
		case bytes.HasPrefix(text, []byte("<?xml")):
			_, text, _ = bytes.Cut(text, []byte("?>"))
		default:
			return text
		}
	}
}

// pageError is the error for a success that is a web page.
func (r *response) pageError() error {
	return &bodyError{fmt.Sprintf("the response has status %d, but is an HTML page, as from a proxy", r.status), r.body}
}

// misfitError is the error for a success whose body is no result, for the given reason.
func (r *response) misfitError(reason error) error {
	return &bodyError{fmt.Sprintf("the response has status %d, but does not fit the result type: %v", r.status, reason), r.body}
}
