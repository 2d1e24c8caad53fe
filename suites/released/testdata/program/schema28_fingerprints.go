package main

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/idempotency"
)

// reencoded holds requests whose repeats have other bytes. Only the value of the field "a" has the digit 1.
var reencoded = []struct{ first, repeat request }{
	{quote("ann", "application/json", `{"b": 2, "a": 1}`), quote("ann", "application/json", `{"a":1,"b":2}`)},
	{quote("ben", "application/x-www-form-urlencoded", "b=%32&a=1"), quote("ben", "application/x-www-form-urlencoded", "a=1&b=2")},
	{upload("x"), upload("y")},
}

func quote(account, contentType, body string) request {
	return request{account, "/quotes", contentType, body, http.StatusCreated}
}

func upload(boundary string) request {
	field := "--" + boundary + "\r\nContent-Disposition: form-data; name=a\r\n\r\n1\r\n"
	file := "--" + boundary + "\r\nContent-Disposition: form-data; name=b; filename=b.txt\r\nContent-Type: text/plain\r\n\r\n2\r\n"
	return quote("cleo", "multipart/form-data; boundary="+boundary, field+file+"--"+boundary+"--\r\n")
}

// newQuotes returns an API with a custom fingerprint for JSON, behind a middleware that parses forms.
// Its keys come from FallbackKey, and the account "guest" has none.
func newQuotes(pool *pgxpool.Pool, answered bool) http.Handler {
	keys := get(idempotency.New(pool, "quotes", idempotency.Config{
		Retention: decades, AllowMissingKey: true, Fingerprint: sortedJSON,
		Scope:       func(r *http.Request) string { return r.Header.Get("Account") },
		FallbackKey: func(r *http.Request) string { return r.Header.Get("Request-Id") },
	}))
	api := keys.Handler(func(w http.ResponseWriter, r *http.Request, _ pgx.Tx) error {
		check(!answered, "the quote of %s runs again", r.Header.Get("Account"))
		w.WriteHeader(http.StatusCreated)
		_, err := io.WriteString(w, r.Header.Get("Account"))
		return err
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Del("Idempotency-Key")
		if r.Header.Get("Account") != "guest" {
			r.Header.Set("Request-Id", requestKey)
		}
		_ = r.FormValue("a") // consumes the body of a form
		api.ServeHTTP(w, r)
	})
}

func sortedJSON(r *http.Request) ([]byte, error) {
	var fields map[string]int
	if err := json.NewDecoder(r.Body).Decode(&fields); err != nil {
		return nil, err
	}
	return json.Marshal(fields)
}

func seedFingerprints(ctx context.Context, pool *pgxpool.Pool) {
	api := newQuotes(pool, false)
	for _, pair := range reencoded {
		pair.first.send(ctx, api)
	}
	quote("guest", "application/json", good).send(ctx, api) // leaves a row without a response
}

func verifyFingerprints(ctx context.Context, pool *pgxpool.Pool) {
	api := newQuotes(pool, true)
	for _, pair := range reencoded {
		q := pair.repeat
		body := q.send(ctx, api).Body.String()
		check(body == q.account, "the repeat of %s gets the body %q", q.account, body)

		q.body, q.status = strings.Replace(q.body, "1", "3", 1), http.StatusUnprocessableEntity
		q.send(ctx, api)
	}
}
