package main

import (
	"context"
	"maps"

	"github.com/jackc/pgx/v5/pgxpool"
)

func init() {
	limitedConfig.MaxConcurrent = 2

	added.seeds = append(added.seeds, seedSchedule, seedLandmarks, seedCallKeys, seedRedeliveries)

	added.stories = append(added.stories, cardholder)

	added.checks = append(added.checks, verifySchedule, verifyLandmarks, verifyCallKeys, verifyRedeliveries)
	added.pages = append(added.pages, func(context.Context, *pgxpool.Pool) []string {
		return []string{"/consumer?name=digests", "/accounts?consumer=transfers", "/timers?consumer=reminders", "/message?q=" + cardholder}
	})
	maps.Copy(added.effects, map[string]string{"card_0": good, "card_1": similarCharge})
}
