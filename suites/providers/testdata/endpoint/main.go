// This program passes one webhook of Stripe to the consumer "billing", handles the stored messages, and exits.
// A test builds it in the tree of the last release.
//
// Its arguments are the database's URL, the schema and the webhook's body.
package main

import (
	"context"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/transports/webhook"
)

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	pool, schema := must(pgxpool.New(ctx, os.Args[1])), os.Args[2]
	in := must(inbox.New(pool, "billing", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		_, err := tx.Exec(ctx, `INSERT INTO `+pgx.Identifier{schema, "effects"}.Sanitize()+` VALUES ($1)`, msg.ID)
		return err
	}, inbox.Config{Schema: schema}))

	preset := webhook.Stripe("whsec_example_not_a_real_secret")
	r, w := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(os.Args[3])), httptest.NewRecorder()
	r.Header.Set("Content-Type", "application/json")
	must(0, preset.Sign(r, time.Now()))
	must(webhook.NewHandler(in, preset, webhook.Config{Timeout: time.Minute})).ServeHTTP(w, r)
	if w.Code != http.StatusOK {
		log.Fatalf("status %d", w.Code)
	}

	go func() { log.Print(in.Work(ctx)) }()
	for stored := 1; stored > 0; time.Sleep(20 * time.Millisecond) {
		must(0, pool.QueryRow(ctx, `SELECT count(*) FROM `+pgx.Identifier{schema, "inbox_messages"}.Sanitize()).Scan(&stored))
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
