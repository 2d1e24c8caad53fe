package provider

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
)

// Request describes an HTTP request to a provider. An invalid request is not sent, and its message becomes
// a dead letter.
type Request struct {
	// Method defaults to POST in a [Call], and to GET in a [Read] and in [Get].
	Method string

	// Path follows [Config.URL]. It begins with "/", and may have a query. Write each variable part as a name
	// in braces, and put its value into Params:
	//
	//	provider.Request{Path: "/customers/{id}/charges?status={status}", Params: []string{id, "open"}}
	//
	// The request is invalid if Path has a "#", a space or a character outside ASCII. It is also
	// invalid if the part before the "?" has "//", or a segment "." or "..". If Path is empty, the
	// request goes to the URL itself.
	Path string

	// Params holds the values for the braces in Path, in their order. Each is escaped, so it may be a
	// user's text. None may be empty, because the request would then address another resource.
	Params []string

	// Header adds to [Config.Header], and replaces its headers of the same name. Accept defaults to
	// application/json. Accept-Encoding is ignored, because the client handles compression itself.
	Header http.Header

	// Body is encoded as JSON, with three exceptions. If it is nil, the request has no body. A
	// [url.Values] is sent as a form. A []byte or a [json.RawMessage] is sent unchanged; if that is
	// not JSON, set Content-Type in Header.
	Body any
}

// refuse marks the error of an invalid request, which is not sent and would not be valid in a retry either.
func refuse(err error) error {
	return calls.NotSent(handler.Permanent(fmt.Errorf("the request was not sent: %w", err)))
}

// newRequest builds r, and also returns its encoded body. Its errors quote no part of r.
func (p *Provider) newRequest(ctx context.Context, r Request, defaultMethod string) (*http.Request, []byte, error) {
	target, err := joinURL(p.cfg.URL, r.Path, r.Params)
	if err != nil {
		return nil, nil, fmt.Errorf("its Path is invalid: %w", err)
	}
	body, contentType, err := encodeBody(r.Body)
	if err != nil {
		return nil, nil, err
	}
	req, err := http.NewRequestWithContext(ctx, strings.ToUpper(cmp.Or(r.Method, defaultMethod)), target, bytes.NewReader(body))
	if err != nil {
		return nil, nil, errors.New("its Method is invalid")
	}

	req.Header.Set("Accept", "application/json")
	if contentType != "" {
		req.Header.Set("Content-Type", contentType)
	}
	for _, header := range []http.Header{p.cfg.Header, r.Header} {
		for name, values := range header {
			req.Header[http.CanonicalHeaderKey(name)] = slices.Clip(values)
		}
	}
	req.Header.Del("Accept-Encoding") // net/http decompresses a response only if it has set this header itself
	return req, body, nil
}

func encodeBody(body any) (_ []byte, contentType string, _ error) {
	const jsonType = "application/json"
	switch body := body.(type) {
	case nil:
		return nil, "", nil
	case url.Values:
		return []byte(body.Encode()), "application/x-www-form-urlencoded", nil
	case []byte:
		return body, jsonType, nil
	case json.RawMessage:
		return body, jsonType, nil
	case io.Reader:
		return nil, "", fmt.Errorf("its Body is a %T, which would be encoded as {}: pass its bytes", body)
	}

	// Without a pointer, json.Marshal would ignore a marshaler with a pointer receiver, such as that of big.Int.
	pointer := reflect.New(reflect.TypeOf(body))
	pointer.Elem().Set(reflect.ValueOf(body))
	encoded, err := json.Marshal(pointer.Interface())
	if err != nil {
		return nil, "", fmt.Errorf("its Body of type %T cannot be encoded as JSON: %T", body, err) // the text of err may quote a value
	}
	return encoded, jsonType, nil
}

// containsKey reports whether the URL or the body of a request has key, in any of their encodings.
func containsKey(req *http.Request, body []byte, key string) bool {
	quoted, _ := json.Marshal(key) // a string cannot fail
	forms := []string{key, string(quoted[1 : len(quoted)-1]), url.QueryEscape(key), url.PathEscape(key)}
	return slices.ContainsFunc(forms, func(form string) bool {
		return strings.Contains(req.URL.RequestURI(), form) || bytes.Contains(body, []byte(form))
	})
}
