package main

import (
	"context"
	"net/http"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// sendMetered handles a message whose request books a turn under MaxRate.
func sendMetered(ctx context.Context, pool *pgxpool.Pool, messageID string) {
	ledger := get(calls.New(pool, calls.Config{}))
	transport := httpbreaker.New(httpbreaker.Config{Base: bank{http.StatusOK}, MaxRate: ledger.Rate(100, time.Second)})
	send := func(ctx context.Context, key string) ([]byte, error) {
		request := get(http.NewRequestWithContext(ctx, http.MethodPost, "https://bank.example/readings", nil))
		request.Header.Set("Idempotency-Key", key)
		response, err := transport.RoundTrip(request)
		if err != nil {
			return nil, err
		}
		return nil, response.Body.Close()
	}
	prepare := func(ctx context.Context, msg *handler.Message) error {
		_, err := ledger.Do(ctx, msg, "reading", send, calls.Options{KeyTTL: decades})
		return err
	}
	in := get(inbox.New(pool, "meters", post(true), inbox.Config{Retention: inbox.KeepForever, Prepare: prepare}))
	expect(ctx, in, message(messageID, "meter", good), handler.Processed)
}

func seedRate(ctx context.Context, pool *pgxpool.Pool) { sendMetered(ctx, pool, "metered_0") }

// verifyRate checks that a request books its turn in the stored row. With another row for the same host,
// old and new processes would each use the whole rate.
func verifyRate(ctx context.Context, pool *pgxpool.Pool) {
	var name string
	var before time.Time
	must(pool.QueryRow(ctx, `SELECT name_id::text, next_at FROM semel.rates`).Scan(&name, &before))

	sendMetered(ctx, pool, "metered_1")

	var isBooked bool
	must(pool.QueryRow(ctx, `SELECT count(*) = 1 FROM semel.rates WHERE name_id = $1 AND next_at > $2`, name, before).Scan(&isBooked))
	check(isBooked, "the request has not booked its turn in the stored row")
}
