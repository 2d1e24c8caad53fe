package main

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

const (
	traceparent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
	tracestate  = "shop=1"
)

var plans = inbox.NewTimers("", "plans").WithCodec(reversed{})

// newPlans returns the consumer of the timers that have a name, a key and a trace. It books each under its name.
func newPlans(pool *pgxpool.Pool, healed bool) *inbox.Inbox {
	h := func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		parent, _ := msg.Headers.First(handler.HeaderTraceparent)
		state, _ := msg.Headers.First(handler.HeaderTracestate)
		check(string(parent) == traceparent && string(state) == tracestate, "timer %s has the trace %q, %q", msg.ID, parent, state)
		check(string(msg.Key) == "plan", "timer %s has the key %q", msg.ID, msg.Key)
		name, _, _ := strings.Cut(msg.ID, "#")
		return post(healed)(ctx, tx, message(name, "plan", string(msg.Payload)))
	}
	return get(inbox.New(pool, "plans", h, inbox.Config{Retention: inbox.KeepForever, Ordering: inbox.ViaInbox, Codec: reversed{}}))
}

// setNamed sets a timer as the handler of message causeID would. The timer's id follows from that message.
func setNamed(ctx context.Context, pool *pgxpool.Pool, causeID, name string, after time.Duration, payload string) error {
	ctx = handler.WithCause(ctx, &handler.Cause{Consumer: "ledger", Message: message(causeID, "", good), Trace: handler.Headers{
		{Name: handler.HeaderTraceparent, Value: []byte(traceparent)},
		{Name: handler.HeaderTracestate, Value: []byte(tracestate)},
	}})
	t := inbox.Timer{Name: name, Key: []byte("plan"), After: after, Type: "renew", Payload: []byte(payload)}
	return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error { return plans.Set(ctx, tx, t) })
}

// seedNames leaves timers of one key in each state. Their names sort in the order of their effects.
func seedNames(ctx context.Context, pool *pgxpool.Pool) {
	must(setNamed(ctx, pool, "subscribed", "plan_0_handled", 0, good))
	must(setNamed(ctx, pool, "subscribed", "plan_1_dead", 0, bad))
	must(setNamed(ctx, pool, "subscribed", "plan_2_behind", 0, good))
	stop := start(ctx, newPlans(pool, false).Work)
	await(ctx, pool, `SELECT count(*) = 2 AND bool_and(state IN ('parked', 'behind')) AND bool_or(state = 'parked') FROM semel.stored WHERE consumer = 'plans'`)
	stop()

	must(setNamed(ctx, pool, "subscribed", "plan_3_due", 0, good))
	for _, name := range []string{"plan_4_to_run", "plan_5_to_move", "plan_6_to_cancel"} {
		must(setNamed(ctx, pool, "subscribed", name, decades, good))
	}
}

func verifyNames(ctx context.Context, pool *pgxpool.Pool) {
	for _, name := range []string{"plan_1_dead", "plan_2_behind", "plan_3_due"} {
		err := setNamed(ctx, pool, "changed", name, 0, edited)
		check(errors.Is(err, inbox.ErrTimerDue), "the name %s is no longer in use; error: %v", name, err)
	}
	err := setNamed(ctx, pool, "subscribed", "plan_0_handled", 0, good)
	check(errors.Is(err, inbox.ErrTimerDue), "the same message gives its timer another id; error: %v", err)
	must(setNamed(ctx, pool, "changed", "plan_0_handled", decades, good)) // the name is free for another message

	var locks int
	must(pool.QueryRow(ctx, `SELECT count(DISTINCT (key_hash, key_lock)) FROM semel.timers WHERE key = 'plan'`).Scan(&locks))
	check(locks == 1, "old and new timers of one key have %d hashes or locks", locks)

	for _, name := range []string{"plan_0_handled", "plan_6_to_cancel"} {
		cancelTimer(ctx, pool, plans, name)
	}
	get(stored.RunNow(ctx, pool, "plans", "plan_4_to_run"))
	must(setNamed(ctx, pool, "changed", "plan_5_to_move", 0, edited))

	// The due timers must queue behind the dead one.
	defer start(ctx, newPlans(pool, true).Work)()
	await(ctx, pool, `SELECT count(*) = 4 FROM semel.stored WHERE consumer = 'plans' AND state = 'behind'`)
	must(stored.Replay(ctx, pool, get(letters.List(ctx, pool, dlq.Filter{Consumer: "plans"}))[0].ID, "ben"))
	awaitEmpty(ctx, pool, "plans")
}
