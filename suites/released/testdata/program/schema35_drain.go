package main

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
)

func newFeeds(pool *pgxpool.Pool, healed bool) *inbox.Inbox {
	return get(inbox.New(pool, "feeds", post(healed), inbox.Config{Retention: inbox.KeepForever, Ordering: inbox.Strict}))
}

func feedItem(id, payload string) *handler.Message {
	msg := message(id, "feed", payload)
	msg.Type = "feed"
	return msg
}

// seedDrain leaves a drain that has discarded its letter, and has then stopped because its consumer was paused.
// Three messages still wait that it covers. A fourth was stored after the selection.
func seedDrain(ctx context.Context, pool *pgxpool.Pool) {
	in := newFeeds(pool, false)
	expect(ctx, in, feedItem("feed_0", bad), handler.Dead)
	expect(ctx, in, feedItem("feed_1", bad), handler.Stored)
	expect(ctx, in, feedItem("feed_2", good), handler.Stored)
	expect(ctx, in, feedItem("feed_3", bad), handler.Stored)

	filter := dlq.Filter{Consumer: "feeds", Type: "feed"}
	filter.Group = get(letters.Groups(ctx, pool, filter)).List[0].ID
	selection := get(repairs.Select(ctx, pool, filter))
	job := get(repairs.Start(ctx, pool, selection, dlqjobs.Config{Action: dlqjobs.Discard, By: "ann", Drain: true}))
	expect(ctx, in, feedItem("feed_4", bad), handler.Stored)

	get(stored.Pause(ctx, pool, "feeds", "ben", "the supplier is asked"))
	job = get(repairs.Drive(ctx, pool, job.ID, nil))
	check(job.Cause == dlqjobs.NoConsumer && job.Started == 1, "the drain is %s (%s) after %d letters", job.State, job.Cause, job.Started)
	get(stored.Resume(ctx, pool, "feeds", "ben"))
}

func listDrain(ctx context.Context, pool *pgxpool.Pool) {
	job := jobOf(ctx, pool, "feed")
	show("drain", get(repairs.Backlog(ctx, pool, &job)))
}

// verifyDrain continues the drain. It must discard the bad messages that it covers, and leave the later one.
func verifyDrain(ctx context.Context, pool *pgxpool.Pool) {
	id := jobOf(ctx, pool, "feed").ID
	stop := start(ctx, newFeeds(pool, false).Work)
	await(ctx, pool, `SELECT count(*) = 2 FROM semel.dead_letters WHERE consumer_id = semel.consumer_id('feeds')`)
	get(repairs.Resume(ctx, pool, id, "cleo"))
	job := get(repairs.Drive(ctx, pool, id, nil))
	check(job.State == dlqjobs.Done, "the drain is %s (%s) after %d letters", job.State, job.Cause, job.Started)
	await(ctx, pool, `SELECT count(*) = 4 FROM semel.dead_letters WHERE consumer_id = semel.consumer_id('feeds')`)
	stop()

	var discarded []string
	for _, letter := range get(letters.List(ctx, pool, dlq.Filter{Consumer: "feeds", State: dlq.Discarded})) {
		discarded = append(discarded, letter.Message.ID)
	}
	slices.Sort(discarded)
	check(slices.Equal(discarded, []string{"feed_0", "feed_1", "feed_3"}), "the drain has discarded %v", discarded)

	defer start(ctx, newFeeds(pool, true).Work)()
	must(stored.Replay(ctx, pool, letterOf(ctx, pool, "feed_4"), "ben"))
	awaitEmpty(ctx, pool, "feeds")
}
