package main

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// seedPurge leaves an expired record, and its consumer's request that another consumer purges it.
// A consumer takes its turn to purge at a random time, so SQL writes the request.
func seedPurge(ctx context.Context, pool *pgxpool.Pool) {
	expect(ctx, get(inbox.New(pool, "visits", handler.Skip, inbox.Config{})), message("expired", "", good), handler.Skipped)
	get(pool.Exec(ctx, `UPDATE semel.processed_messages SET processed_at = now() - interval '15 days' WHERE consumer_id = semel.consumer_id('visits')`))
	get(pool.Exec(ctx, `UPDATE semel.consumers SET purge_cutoff = now() - interval '14 days' WHERE name = 'visits'`))
}

// verifyPurge serves that request. It must run before any worker, which might do so too.
func verifyPurge(ctx context.Context, pool *pgxpool.Pool) {
	var cutoff time.Time
	must(pool.QueryRow(ctx, `SELECT purge_cutoff FROM semel.consumers WHERE name = 'visits'`).Scan(&cutoff))
	cfg := dedup.PurgeConfig{Consumer: "renewals", Others: map[string]time.Duration{"visits": time.Since(cutoff)}}
	purged := get(dedup.Store{}.Purge(ctx, pool, dedup.MinRetention, cfg))
	check(purged == 1, "the shared purge has deleted %d records, want 1", purged)
}
