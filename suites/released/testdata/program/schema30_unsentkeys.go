package main

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/callstore"
)

// newWires returns a consumer whose provider remembers idempotency keys for decades.
// So only a call's mark that it was sent without its key prevents a repeat.
func newWires(pool *pgxpool.Pool, send func(ctx context.Context, messageID string) error) *inbox.Inbox {
	ledger := get(calls.New(pool, calls.Config{Grace: time.Millisecond}))
	prepare := func(ctx context.Context, msg *handler.Message) error {
		call := func(ctx context.Context, _ string) ([]byte, error) { return []byte("ch_" + msg.ID), send(ctx, msg.ID) }
		_, err := ledger.Do(ctx, msg, "wire", call, calls.Options{KeyTTL: decades, Timeout: 2 * time.Second})
		return err
	}
	return get(inbox.New(pool, "wires", post(true), inbox.Config{Retention: inbox.KeepForever, Prepare: prepare}))
}

// seedUnsentKeys leaves two calls that were sent without their key, and got no response.
// An operator has allowed a repeat of the second.
func seedUnsentKeys(ctx context.Context, pool *pgxpool.Pool) {
	provider := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	defer provider.Close()
	in := newWires(pool, func(ctx context.Context, _ string) error {
		_, err := provider.Client().Do(get(http.NewRequestWithContext(ctx, http.MethodPost, provider.URL, nil)))
		check(err != nil, "the provider has responded")
		return errors.New("the connection broke") // err has the address, which does not belong in the dump
	})
	get(in.Store(ctx, message("wire_unknown", "w1", good)))
	get(in.Store(ctx, message("wire_retried", "w2", good)))
	stop := start(ctx, in.Work)
	awaitEmpty(ctx, pool, "wires")
	stop()

	await(ctx, pool, `SELECT count(*) = 2 FROM semel.calls WHERE step = 'wire' AND sent_first_at IS NULL AND deadline < now()`)
	command(ctx, 0, "calls", "resolve", "-consumer", "wires", "wire_retried", "-retry", "-yes", "-by", "ann")
}

// verifyUnsentKeys checks that a replay repeats only the call for which an operator has allowed that.
func verifyUnsentKeys(ctx context.Context, pool *pgxpool.Pool) {
	var repeats atomic.Int64
	in := newWires(pool, func(_ context.Context, messageID string) error {
		check(messageID == "wire_retried", "the call of %s was sent without its key, and is sent again", messageID)
		repeats.Add(1)
		return nil
	})
	defer start(ctx, in.Work)()
	for _, id := range []string{"wire_unknown", "wire_retried"} {
		must(stored.Replay(ctx, pool, letterOf(ctx, pool, id), "ben"))
	}
	awaitEmpty(ctx, pool, "wires")
	check(repeats.Load() == 1, "the allowed call was repeated %d times, want once", repeats.Load())

	call := get(callstore.New("").List(ctx, pool, callstore.Filter{Message: "wire_unknown"}))[0]
	check(call.State == callstore.Unknown, "the call of wire_unknown is %v, want unknown", call.State)
	resolveCall(ctx, pool, "wire_unknown")
	must(stored.Replay(ctx, pool, letterOf(ctx, pool, "wire_unknown"), "ben"))
	awaitEmpty(ctx, pool, "wires")
}
