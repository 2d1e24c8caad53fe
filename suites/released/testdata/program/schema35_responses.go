package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

const correctResponse = "po_correct"

// newPayouts returns a consumer whose provider has no idempotency keys, and never responds.
func newPayouts(pool *pgxpool.Pool, sent func(messageID string)) *inbox.Inbox {
	ledger := get(calls.New(pool, calls.Config{Grace: time.Millisecond}))
	prepare := func(ctx context.Context, msg *handler.Message) error {
		response, err := ledger.Do(ctx, msg, "payout", func(context.Context, string) ([]byte, error) {
			sent(msg.ID)
			return nil, errors.New("the connection broke")
		}, calls.Options{KeyTTL: calls.NoKeys, Timeout: 2 * time.Second})
		check(err != nil || string(response) == correctResponse, "%s has got the response %q", msg.ID, response)
		return err
	}
	return get(inbox.New(pool, "disbursements", post(true), inbox.Config{Retention: inbox.KeepForever, Prepare: prepare}))
}

// enterResponse resolves the call of a message as done, with this response.
func enterResponse(ctx context.Context, messageID, response string) {
	file := get(os.CreateTemp("", "response"))
	defer os.Remove(file.Name())
	get(file.WriteString(response))
	must(file.Close())
	command(ctx, 0, "calls", "resolve", "-consumer", "disbursements", messageID, "-done", "-result", file.Name(), "-yes", "-by", "ann")
}

// seedResponses leaves two calls for which an operator has entered a wrong response.
// The message of the first is an open dead letter, and that of the second is discarded.
func seedResponses(ctx context.Context, pool *pgxpool.Pool) {
	in := newPayouts(pool, func(string) {})
	get(in.Store(ctx, message("payout_entered", "p1", good)))
	get(in.Store(ctx, message("payout_discarded", "p2", good)))
	stop := start(ctx, in.Work)
	awaitEmpty(ctx, pool, "disbursements")
	stop()

	await(ctx, pool, `SELECT count(*) = 2 FROM semel.calls WHERE step = 'payout' AND deadline < now()`)
	enterResponse(ctx, "payout_entered", "po_wrong")
	enterResponse(ctx, "payout_discarded", "po_wrong")
	command(ctx, 0, "dlq", "discard", fmt.Sprint(letterOf(ctx, pool, "payout_discarded")), "-yes", "-by", "ann")
}

// verifyResponses corrects both calls, which is only allowed while they are known to be an operator's word.
func verifyResponses(ctx context.Context, pool *pgxpool.Pool) {
	command(ctx, 0, "calls", "resolve", "-consumer", "disbursements", "payout_discarded", "-not-done", "-yes", "-by", "ben")
	enterResponse(ctx, "payout_entered", correctResponse)

	in := newPayouts(pool, func(messageID string) { check(false, "the payout of %s is sent again", messageID) })
	defer start(ctx, in.Work)()
	must(stored.Replay(ctx, pool, letterOf(ctx, pool, "payout_entered"), "ben"))
	awaitEmpty(ctx, pool, "disbursements")
}
