package main

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/repair"
)

// cardholder is the key of a person who is not erased.
const cardholder = "cus_88"

// similarCharge has an id that may belong to another person.
const similarCharge = `{"id":"charge_` + cardholder + `"}`

// seedCallKeys leaves two calls. Only the hash of its key ties the first to the cardholder.
// The second has another key, and its result is a doubtful match.
func seedCallKeys(ctx context.Context, pool *pgxpool.Pool) {
	ledger := get(calls.New(pool, calls.Config{}))
	prepare := func(ctx context.Context, msg *handler.Message) error {
		call := func(context.Context, string) ([]byte, error) { return msg.Payload, nil }
		_, err := ledger.Do(ctx, msg, "issue", call, calls.Options{KeyTTL: time.Hour})
		return err
	}
	in := get(inbox.New(pool, "cards", post(true), inbox.Config{Retention: inbox.KeepForever, Prepare: prepare}))
	expect(ctx, in, message("card_0", cardholder, good), handler.Processed)
	expect(ctx, in, message("card_1", "another", similarCharge), handler.Processed)
}

// verifyCallKeys previews the cardholder's erasure under each policy.
func verifyCallKeys(ctx context.Context, pool *pgxpool.Pool) {
	type counts struct{ blanked, doubtful int64 }
	for policy, want := range map[repair.DoubtPolicy]counts{
		repair.ReportDoubtful: {blanked: 1, doubtful: 1},
		repair.KeepDoubtful:   {blanked: 1},
		repair.EraseDoubtful:  {blanked: 2},
	} {
		preview := get(repair.Store{}.WithCodec(reversed{}).Erase(ctx, pool, repair.Erasure{Keys: []string{cardholder}, Only: []string{"cards"}, Doubtful: policy}))
		found := counts{countCalls(preview.Blanked), countCalls(preview.Doubtful)}
		check(found == want, "an erasure with policy %d finds the calls %+v, want %+v; matches: %+v", policy, found, want, preview.Matches)
	}
}

func countCalls(all []repair.ErasedRows) (n int64) {
	for _, rows := range all {
		if rows.Table == "calls" {
			n += rows.Count
		}
	}
	return n
}
