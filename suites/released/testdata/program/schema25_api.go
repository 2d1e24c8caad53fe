package main

import (
	"context"
	"database/sql"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/idempotency"
)

// request is a request to the service's own API, with the status of its response.
type request struct {
	account, target, contentType, body string
	status                             int
}

// requestKey is the key of all requests. Their accounts and APIs keep them apart.
const requestKey = "request_1"

// The bodies are not in a canonical form, because the release compares their bytes.
var requests = []request{
	{"ann", "/orders?b=2&a=1", "application/json", `{"b": 2, "a": 1}`, http.StatusCreated},
	{"ben", "/orders", "application/x-www-form-urlencoded", "b=%32&a=1", http.StatusCreated},
	{"cleo", "/orders", "multipart/form-data; boundary=x", "--x\r\nContent-Disposition: form-data; name=a\r\n\r\n1\r\n--x--\r\n", http.StatusCreated},
	{"ann", "/cards", "application/json", good, http.StatusPaymentRequired},
}

// newAPI returns two APIs that echo the body. One books an order, and one encodes its responses.
func newAPI(pool *pgxpool.Pool, answered bool) http.Handler {
	account := func(r *http.Request) string { return r.Header.Get("Account") }
	echo := func(w http.ResponseWriter, r *http.Request, status int) {
		check(!answered, "the request of %s to %s runs again", account(r), r.URL)
		w.Header()["Link"] = []string{"first", "second"}
		w.WriteHeader(status)
		get(io.Copy(w, r.Body))
	}
	orders := get(idempotency.New(pool, "orders", idempotency.Config{Scope: account, Retention: decades}))
	cards := get(idempotency.New(pool, "cards", idempotency.Config{Scope: account, Retention: decades, Codec: reversed{}}))
	mux := http.NewServeMux()
	mux.Handle("POST /orders", orders.Handler(func(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
		echo(w, r, http.StatusCreated)
		return post(true)(r.Context(), tx, message("request_"+account(r), account(r), good))
	}))
	mux.Handle("POST /cards", cards.HandlerSQL(func(w http.ResponseWriter, r *http.Request, _ *sql.Tx) error {
		echo(w, r, http.StatusPaymentRequired)
		return nil
	}))
	return mux
}

func (q request) send(ctx context.Context, api http.Handler) *httptest.ResponseRecorder {
	r := httptest.NewRequestWithContext(ctx, http.MethodPost, q.target, strings.NewReader(q.body))
	r.Header = http.Header{"Account": {q.account}, "Content-Type": {q.contentType}, "Idempotency-Key": {requestKey}}
	answer := httptest.NewRecorder()
	api.ServeHTTP(answer, r)
	check(answer.Code == q.status, "the request of %s to %s gets the status %d, want %d", q.account, q.target, answer.Code, q.status)
	return answer
}

func seedAPI(ctx context.Context, pool *pgxpool.Pool) {
	api := newAPI(pool, false)
	for _, q := range requests {
		q.send(ctx, api)
	}
}

// verifyAPI checks that a repeat gets the stored response, and that another body does not.
func verifyAPI(ctx context.Context, pool *pgxpool.Pool) {
	api := newAPI(pool, true)
	for _, q := range requests {
		answer := q.send(ctx, api)
		links := strings.Join(answer.Header()["Link"], " ")
		check(answer.Body.String() == q.body && links == "first second", "a repeat gets the body %q and the links %q", answer.Body, links)

		q.body, q.status = strings.Replace(q.body, "1", "3", 1), http.StatusUnprocessableEntity
		q.send(ctx, api)
	}
}
