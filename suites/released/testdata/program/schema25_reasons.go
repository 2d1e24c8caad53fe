package main

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/callstore"
)

const reason = `{"error":"account_closed"}`

// refusedError is a provider's answer that gives a reason.
type refusedError struct{}

func (refusedError) Error() string        { return "the provider refuses it" }
func (refusedError) ResponseBody() []byte { return []byte(reason) }

// payouts holds the codec of the ledger for each refused message.
var payouts = map[string]handler.Codec{"payout_plain": nil, "payout_encoded": reversed{}}

func seedReasons(ctx context.Context, pool *pgxpool.Pool) {
	refuse := func(context.Context, string) ([]byte, error) { return nil, handler.Permanent(refusedError{}) }
	prepare := func(ctx context.Context, msg *handler.Message) error {
		ledger := get(calls.New(pool, calls.Config{Codec: payouts[msg.ID]}))
		_, err := ledger.Do(ctx, msg, "pay", refuse, calls.Options{KeyTTL: time.Hour, RateLimitMeansNotDone: true})
		return err
	}
	in := get(inbox.New(pool, "payouts", post(true), inbox.Config{Retention: inbox.KeepForever, Prepare: prepare}))
	for id := range payouts {
		expect(ctx, in, message(id, id, good), handler.Dead)
	}
}

func verifyReasons(ctx context.Context, pool *pgxpool.Pool) {
	store := callstore.New("").WithCodec(reversed{})
	for id := range payouts {
		call := get(store.List(ctx, pool, callstore.Filter{Message: id}))[0]
		body := get(store.Load(ctx, pool, call.Ref)).ErrorBody
		check(string(body.Bytes) == reason, "the call of %s has the reason %q", id, body.Bytes)
	}
}
