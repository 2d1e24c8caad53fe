package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

func init() {
	timeout = 5 * time.Minute

	added.beforeRelay = append(added.beforeRelay, seedPerson)
	added.seeds = append(added.seeds, seedLines, seedKeys, seedNames, seedFingerprints, seedDeletions)
	added.lastSeeds = slices.Insert(added.lastSeeds, 0, func(ctx context.Context, pool *pgxpool.Pool) { erase(ctx, pool) })

	added.lists = append(added.lists, listLines)
	added.stories = append(added.stories, "plan_1_dead", "plan_4_to_run")

	added.checks = append(added.checks, verifyErasure, verifyLines, verifyKeys, verifyNames, verifyFingerprints, verifyDeletions)
	added.pages = append(added.pages, func(ctx context.Context, pool *pgxpool.Pool) []string {
		return []string{
			"/message?q=plan_4_to_run", "/message?q=limited_0", "/waiting?consumer=transfers",
			fmt.Sprint("/message?letter=", letterOfPerson(ctx, pool)),
		}
	})
	maps.Copy(added.effects, map[string]string{
		"down_0": good, "down_1": good, "down_2": good, "limited_0": good, "limited_1": good, "limited_2": good,
		"derived_0": good, "derived_1": bad, "derived_3": good, "derived_4": good,
		"plan_0_handled": good, "plan_1_dead": bad, "plan_2_behind": good, "plan_3_due": good, "plan_4_to_run": good, "plan_5_to_move": edited,
		"trimmed_0": good, "trimmed_2": good, "trimmed_3": good, "trimmed_4": good, "trimmed_5": good, "trimmed_6": good,
	})

	addedToService.webhooks = append(addedToService.webhooks, familyNotices)
}

// listLines uses SQL, because no API returns these marks of a message in a line.
func listLines(ctx context.Context, pool *pgxpool.Pool) {
	rows := get(pool.Query(ctx, `SELECT concat_ws('|', message_text, waits_until IS NOT NULL, extract(epoch FROM refused_for)::int, needs_repeat, is_suspect)
		FROM semel.inbox_messages WHERE waits_for IS NOT NULL ORDER BY seq`))
	show("lines", get(pgx.CollectRows(rows, pgx.RowTo[string])))
}
