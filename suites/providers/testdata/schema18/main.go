// This program wrote the rows of rows.sql. It handles the first three webhooks, and stores the rest.
// To record them again, copy this folder into the tree of release schema18, and run there:
//
//	go run .
//	pg_dump "$DATABASE_URL" -n recorded -T 'recorded.*migrations' -T 'recorded.activity*' -T 'recorded.outbox*' -T 'recorded.relay*' -T 'recorded.dead*' -a --column-inserts |
//		grep -E '^INSERT|setval.*true' | sed 's/recorded\.//' > rows.sql
package main

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/schema"
	"github.com/semel-go/semel/transports/webhook"
)

func main() {
	ctx := context.Background()
	pool := get(pgxpool.New(ctx, os.Getenv("DATABASE_URL")))
	get(schema.Up(ctx, pool, "recorded", schema.Version))
	preset := webhook.AdyenPlatform("6b6579")
	nothing := func(context.Context, pgx.Tx, *handler.Message) error { return nil }
	guarded := dedup.NewStore("recorded").VersionGuard(dedup.GuardConfig{})(nothing)
	for name, ordering := range map[string]inbox.Ordering{"PerKey": inbox.PerKey, "Strict": inbox.Strict} {
		in := get(inbox.New(pool, name, guarded, inbox.Config{Schema: "recorded", Ordering: ordering, Retention: inbox.KeepForever}))
		for i, body := range strings.Fields(string(get(os.ReadFile("webhooks.jsonl")))) {
			cfg := webhook.Config{Timeout: time.Minute}
			if i < 3 {
				cfg.Accept = in.Process
			}
			r, w := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(body)), httptest.NewRecorder()
			r.Header.Set("Content-Type", "application/json")
			get(r, preset.Sign(r, time.Now()))
			get(webhook.NewHandler(in, preset, cfg)).ServeHTTP(w, r)
			if w.Code != http.StatusOK {
				panic(w.Body)
			}
		}
	}
}

func get[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
