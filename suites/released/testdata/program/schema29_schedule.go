package main

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// clock is the name of the timer that the release keeps for a schedule.
const clock = "semel.schedule"

// startDigests runs a consumer whose next scheduled time is decades away, so only an operator starts its runs.
func startDigests(ctx context.Context, pool *pgxpool.Pool, healed bool) (stop func()) {
	digest := handler.JSON(func(ctx context.Context, tx pgx.Tx, period semel.Period, _ *handler.Message) error {
		must(period.Validate())
		if !healed {
			return handler.Permanent(errors.New("the digest is refused"))
		}
		_, err := tx.Exec(ctx, `INSERT INTO periods (since, until) VALUES ($1, $2)`, period.From.UnixMicro(), period.To.UnixMicro())
		return err
	})
	daily := semel.Daily(3, 30, time.UTC)
	return startService(ctx, get(semel.New(pool, semel.Config{Consumers: []semel.Consumer{{
		Name: "digests", Handler: digest, Config: inbox.Config{Retention: inbox.KeepForever},
		Schedule: func(after time.Time) time.Time { return daily(after.Add(decades)) },
	}}})))
}

func runDigest(ctx context.Context, pool *pgxpool.Pool) {
	get(stored.RunNow(ctx, pool, "digests", get(stored.Load(ctx, pool, "digests", clock)).Message.ID))
}

// seedSchedule leaves a handled run, a dead run, and the timer of the next one.
func seedSchedule(ctx context.Context, pool *pgxpool.Pool) {
	get(pool.Exec(ctx, `CREATE TABLE periods (since bigint NOT NULL, until bigint NOT NULL)`))
	stop := startDigests(ctx, pool, true)
	await(ctx, pool, `SELECT count(*) = 1 FROM semel.stored WHERE consumer = 'digests'`)
	runDigest(ctx, pool)
	await(ctx, pool, `SELECT count(*) = 1 FROM periods`)
	stop()

	runDigest(ctx, pool)
	defer startDigests(ctx, pool, false)()
	await(ctx, pool, `SELECT count(*) = 1 FROM semel.dead_letters WHERE consumer_id = semel.consumer_id('digests')`)
}

// verifySchedule checks that the stored timer continues the series, without a gap or an overlap.
func verifySchedule(ctx context.Context, pool *pgxpool.Pool) {
	must(stored.Replay(ctx, pool, get(letters.List(ctx, pool, dlq.Filter{Consumer: "digests"}))[0].ID, "ben"))
	runDigest(ctx, pool)
	stop := startDigests(ctx, pool, true)
	await(ctx, pool, `SELECT count(*) >= 3 FROM periods`)
	await(ctx, pool, `SELECT count(*) = 1 FROM semel.stored WHERE consumer = 'digests'`)
	stop()

	rows := get(pool.Query(ctx, `SELECT since, until FROM periods ORDER BY since`))
	p := get(pgx.CollectRows(rows, pgx.RowToStructByPos[struct{ From, To int64 }]))
	check(len(p) == 3 && p[0].To == p[1].From && p[1].To == p[2].From, "the schedule has run for the periods %v", p)
}
