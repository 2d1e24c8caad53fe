package idempotency_test

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/idempotency"
)

func ignoreCase(r *http.Request) ([]byte, error) {
	body, err := io.ReadAll(r.Body)
	return append([]byte("v1:"), bytes.ToLower(body)...), err
}

// A client encoded its repeat again, and got 422 for an order that existed.
func TestFingerprint_EncodedAgain(t *testing.T) {
	t.Parallel()

	b := setup(t)
	h := b.keys(t, idempotency.Config{Fingerprint: ignoreCase}).Handler(placeOrder)
	otherMethod, otherQuery := newRequest("k", "a book"), newRequest("k", "a book")
	otherMethod.Method, otherQuery.RequestURI = http.MethodPut, "/orders?gift"

	first := post(h, "k")

	require.Equal(t, "order 1: a book", first.Body)
	require.Equal(t, first.replayed(), serve(h, newRequest("k", "A BOOK")))
	for _, other := range []*http.Request{newRequest("k", "a pen"), otherMethod, otherQuery} {
		require.Equal(t, 422, serve(h, other).Status)
	}
	require.Equal(t, 1, b.count(t, "orders"))
}

// A function that cannot read a request must not make it equal to all others.
func TestFingerprint_NoResult(t *testing.T) {
	t.Parallel()

	for name, fingerprint := range map[string]func(*http.Request) ([]byte, error){
		"Empty":        func(*http.Request) ([]byte, error) { return nil, nil },
		"Error":        func(*http.Request) ([]byte, error) { return []byte("null"), errors.New("no JSON") },
		"ConsumedBody": ignoreCase,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			h := behind(checkCSRF, setup(t).keys(t, idempotency.Config{Fingerprint: fingerprint}).Handler(echoForm))

			require.Equal(t, 201, serve(h, newForm("item=book")).Status)
			require.True(t, serve(h, newForm("item=book")).Replayed)
			require.Equal(t, 422, serve(h, newForm("item=pen")).Status)
		})
	}
}

// Each attempt of a browser has a new CSRF token, which the function leaves out.
func TestFingerprint_OfAParsedForm(t *testing.T) {
	t.Parallel()

	item := func(r *http.Request) ([]byte, error) { return []byte(r.PostFormValue("item")), nil }
	h := behind(checkCSRF, setup(t).keys(t, idempotency.Config{Fingerprint: item}).Handler(echoForm))

	require.Equal(t, serve(h, newForm("item=book&token=1")).replayed(), serve(h, newForm("item=book&token=2")))
}
