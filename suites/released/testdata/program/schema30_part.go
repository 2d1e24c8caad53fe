package main

import (
	"context"
	"fmt"
	"maps"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/handler"
)

func init() {
	added.describe = func(publish publisher) handler.Publisher { return toTopic(relayTopic, publish) }
	added.seeds = append(added.seeds, seedMove, seedNotes, seedUnsentKeys)

	added.lists = append(added.lists, listDestination)
	added.stories = append(added.stories, "noted_single", "wire_retried")

	added.checks = append(added.checks, verifyMove, verifyNotes, verifyUnsentKeys)
	added.pages = append(added.pages, func(ctx context.Context, pool *pgxpool.Pool) []string {
		return []string{
			"/decisions?consumer=coupons", "/message?q=noted_single", "/message?q=wire_unknown",
			fmt.Sprint("/job?id=", jobOf(ctx, pool, "noted").ID),
		}
	})
	maps.Copy(added.effects, map[string]string{"wire_unknown": good, "wire_retried": good})
}
