// This program is built against the release fa78e7c0. It answers one request, and prints the response.
// Its arguments are the database's URL, the schema, the key and the body.
package main

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/idempotency"
)

func main() {
	url, schema, key, body := os.Args[1], os.Args[2], os.Args[3], os.Args[4]
	pool, err := pgxpool.New(context.Background(), url)
	if err != nil {
		log.Fatal(err)
	}
	keys, err := idempotency.New(pool, "shop", idempotency.Config{Schema: schema, Scope: func(*http.Request) string { return "ann" }})
	if err != nil {
		log.Fatal(err)
	}
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/orders", strings.NewReader(body))
	r.Header.Set("Idempotency-Key", key)
	keys.Handler(placeOrder).ServeHTTP(w, r)
	fmt.Println(w.Code, w.Header(), w.Body)
}

func placeOrder(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
	w.Header().Set("Content-Type", "text/plain")
	w.WriteHeader(http.StatusCreated)
	fmt.Fprint(w, "old order")
	_, err := tx.Exec(r.Context(), `INSERT INTO orders (item) VALUES ('book')`)
	return err
}
