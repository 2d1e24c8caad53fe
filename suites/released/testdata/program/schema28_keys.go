package main

import (
	"context"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// newCustomers returns a consumer that orders all messages under one derived key.
// Its fingerprints and its version guard use the received keys.
func newCustomers(pool *pgxpool.Pool, healed bool) *inbox.Inbox {
	h := handler.Chain(post(healed), dedup.VersionGuard(dedup.GuardConfig{Kind: dedup.OneKind, Optional: true}))
	return get(inbox.New(pool, "customers", h, inbox.Config{
		Retention: inbox.KeepForever, Ordering: inbox.Strict,
		Key:         func(*handler.Message) []byte { return []byte("customer") },
		Fingerprint: func(msg *handler.Message) []byte { return msg.Key },
	}))
}

func versioned(id, key, body string, version int64) *handler.Message {
	msg := message(id, key, body)
	msg.Version = version
	return msg
}

// seedKeys leaves a dead letter that blocks the derived key, and two messages behind it.
// Only the first of those is outdated. Under the derived key, the guard would skip both.
func seedKeys(ctx context.Context, pool *pgxpool.Pool) {
	in := newCustomers(pool, false)
	expect(ctx, in, versioned("derived_0", "cart_a", good, 2), handler.Processed)
	expect(ctx, in, versioned("derived_1", "cart_b", bad, 5), handler.Dead)
	expect(ctx, in, versioned("derived_2", "cart_a", good, 1), handler.Stored)
	expect(ctx, in, versioned("derived_3", "cart_c", good, 1), handler.Stored)
}

func verifyKeys(ctx context.Context, pool *pgxpool.Pool) {
	in := newCustomers(pool, true)
	expect(ctx, in, versioned("derived_0", "cart_a", good, 2), handler.Duplicate)
	expect(ctx, in, versioned("derived_4", "cart_d", good, 1), handler.Stored)
	must(stored.Replay(ctx, pool, letterOf(ctx, pool, "derived_1"), "ben"))
	stop := start(ctx, in.Work)
	awaitEmpty(ctx, pool, "customers")
	stop()
	expect(ctx, in, versioned("derived_1", "cart_b", bad, 5), handler.Duplicate)
	expect(ctx, in, versioned("derived_5", "cart_b", good, 4), handler.Superseded)
}
