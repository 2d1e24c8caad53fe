package main

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// decades is a time that no dump outlives.
const decades = 90 * 365 * 24 * time.Hour

var timers = inbox.NewTimers("", "reminders")

func timer(id string, after time.Duration, payload string) inbox.Timer {
	return inbox.Timer{ID: id, After: after, Type: "remind", Payload: []byte(payload)}
}

// newReminders returns the consumer of the timers. Any other message sets a timer, and is its cause.
func newReminders(pool *pgxpool.Pool, healed bool) *inbox.Inbox {
	remind := func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		check(msg.Origin.Transport == "timer", "timer %s has the origin %q", msg.ID, msg.Origin.Transport)
		return post(healed)(ctx, tx, message(msg.ID, msg.ID, string(msg.Payload)))
	}
	set := handler.Queued(func(ctx context.Context, b *pgx.Batch, _ *handler.Message) error {
		return timers.WithCodec(reversed{}).QueueSet(ctx, b, timer("timer_encoded", decades, good), nil)
	})
	routes := handler.Mux(map[string]handler.Func{"remind": remind}, set)
	return get(inbox.New(pool, "reminders", routes, inbox.Config{Retention: inbox.KeepForever, Codec: reversed{}}))
}

func setTimer(ctx context.Context, pool *pgxpool.Pool, t inbox.Timer) error {
	return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error { return timers.Set(ctx, tx, t) })
}

func cancelTimer(ctx context.Context, pool *pgxpool.Pool, ts inbox.Timers, id string) {
	must(pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		check(get(ts.Cancel(ctx, tx, id)), "%s is not scheduled", id)
		return nil
	}))
}

// runTimers handles all timers, which must be due.
func runTimers(ctx context.Context, pool *pgxpool.Pool, in *inbox.Inbox) {
	defer start(ctx, in.Work)()
	await(ctx, pool, `SELECT count(*) = 0 FROM semel.stored WHERE consumer = 'reminders'`)
}

// seedTimers leaves a handled, a dead, a cancelled and a due timer, and three scheduled ones.
func seedTimers(ctx context.Context, pool *pgxpool.Pool) {
	in := newReminders(pool, false)
	must(setTimer(ctx, pool, timer("timer_handled", 0, good)))
	must(setTimer(ctx, pool, timer("timer_dead", 0, bad)))
	runTimers(ctx, pool, in)

	must(setTimer(ctx, pool, timer("timer_due", 0, good)))
	for _, id := range []string{"timer_cancelled", "timer_to_cancel", "timer_to_move"} {
		must(setTimer(ctx, pool, timer(id, decades, good)))
	}
	cancelTimer(ctx, pool, timers, "timer_cancelled")
	expect(ctx, in, detailed("sets_timer", "", good), handler.Processed)
}

func verifyTimers(ctx context.Context, pool *pgxpool.Pool) {
	for _, id := range []string{"timer_handled", "timer_dead", "timer_due"} {
		err := setTimer(ctx, pool, timer(id, 0, edited))
		check(errors.Is(err, inbox.ErrTimerDue), "%s can be set again; error: %v", id, err)
	}
	cancelTimer(ctx, pool, timers, "timer_to_cancel")
	must(setTimer(ctx, pool, timer("timer_to_move", 0, edited)))
	must(setTimer(ctx, pool, timer("timer_cancelled", 0, edited))) // its id is free
	get(stored.RunNow(ctx, pool, "reminders", "timer_encoded"))
	must(stored.Replay(ctx, pool, letterOf(ctx, pool, "timer_dead"), "ben"))
	runTimers(ctx, pool, newReminders(pool, true))
}
