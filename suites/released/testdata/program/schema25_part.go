package main

import (
	"context"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/history"
	"github.com/semel-go/semel/transports/webhook"
)

func init() {
	added.seeds = append(added.seeds, seedSplit, seedTimers, seedAPI, seedReasons)
	added.lastSeeds = slices.Insert(added.lastSeeds, 0, seedAlarms, seedPurge)

	added.lists = append(added.lists, listRequests, listAlarms)
	added.stories = append(added.stories, "timer_encoded")

	added.firstChecks = append(added.firstChecks, verifyAlarms, verifyPurge)
	added.checks = append(added.checks, verifyReasons, verifyAPI, verifyTimers)
	added.pages = append(added.pages, func(context.Context, *pgxpool.Pool) []string {
		return []string{"/message?q=timer_encoded", "/message?q=" + requestKey}
	})
	maps.Copy(added.effects, map[string]string{
		"half_0": good, "half_2": good, "request_ann": good, "request_ben": good, "request_cleo": good,
		"timer_handled": good, "timer_dead": bad, "timer_due": good, "timer_encoded": good, "timer_to_move": edited, "timer_cancelled": edited,
	})

	addedToService.topics = append(addedToService.topics, half)
	addedToService.groups = append(addedToService.groups, groupOfHalf)
	addedToService.webhooks = append(addedToService.webhooks, tokenNotices)
	addedToService.configs = append(addedToService.configs, addHalfAndTelemetry)
	addedToService.checks = append(addedToService.checks, verifyBuckets)
}

func addHalfAndTelemetry(b broker, cfg *semel.Config) (verify func()) {
	cfg.Consumers = append(cfg.Consumers, semel.Consumer{
		Name: half, Handler: post(true), Source: sourceOfHalf(b, 2), Config: inbox.Config{Retention: inbox.KeepForever},
	})
	telemetry := &census{Observer: inbox.Observers()}
	cfg.Telemetry = telemetry
	return func() {
		check(telemetry.consumers == len(cfg.Consumers), "the telemetry knows %d of %d consumers", telemetry.consumers, len(cfg.Consumers))
	}
}

func tokenNotices() []notice {
	return []notice{{
		preset: webhook.AdyenPlatform(secret), id: "adyen-platform:recurring.token.created:E1", kind: "recurring.token.created", key: "TOKEN1",
		body: `{"type":"recurring.token.created","eventId":"E1","data":{"storedPaymentMethodId":"TOKEN1","amount":1000}}`,
	}}
}

func listRequests(ctx context.Context, pool *pgxpool.Pool) {
	var stories history.Store
	show("requests", get(stories.Find(ctx, pool, requestKey)).Requests)
}

// listAlarms uses SQL, because no API returns old alarms.
func listAlarms(ctx context.Context, pool *pgxpool.Pool) {
	rows := get(pool.Query(ctx, `SELECT concat_ws('|', consumer, kind, subject, reason, detail, routine, count) COLLATE "C" FROM semel.activity_alarms ORDER BY 1`))
	show("alarms", get(pgx.CollectRows(rows, pgx.RowTo[string])))
}
