package main

import (
	"context"
	"fmt"
	"maps"

	"github.com/jackc/pgx/v5/pgxpool"
)

func init() {
	added.seeds = append(added.seeds, seedDrain, seedResponses, seedRate)

	added.lists = append(added.lists, listDrain)
	added.stories = append(added.stories, "feed_0", "payout_entered", "payout_discarded")

	added.checks = append(added.checks, verifyDrain, verifyResponses, verifyRate)
	added.pages = append(added.pages, func(ctx context.Context, pool *pgxpool.Pool) []string {
		return []string{"/message?q=payout_entered", fmt.Sprint("/job?id=", jobOf(ctx, pool, "feed").ID)}
	})
	maps.Copy(added.effects, map[string]string{"feed_2": good, "feed_4": bad, "payout_entered": good, "metered_0": good, "metered_1": good})
}
