package inboxmodel_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// timerTables holds the service's own notes. A row of wanted commits with each successful Set or
// Cancel, so restores and passing days treat it like its timer.
const timerTables = `
	CREATE TABLE wanted (name text PRIMARY KEY, body text NOT NULL, not_before timestamptz NOT NULL, cancelled bool NOT NULL DEFAULT false);
	CREATE TABLE fired (name text NOT NULL, body text NOT NULL, at timestamptz NOT NULL DEFAULT clock_timestamp())`

// noteWanted must precede Set, so that its clock is the earlier one.
const noteWanted = `
	INSERT INTO wanted VALUES ($1, $2, clock_timestamp() + $3::bigint * interval '1 microsecond')
	ON CONFLICT (name) DO UPDATE SET body = excluded.body, not_before = excluded.not_before, cancelled = false`

func TestMixed_Timers(t *testing.T) {
	t.Parallel()

	d := &drawer{}
	m := d.plainMessage("a")
	m.SetsTimer = true
	h := history{features{queued, batches, strict, codec}, []step{
		{Do: setTimer, Days: 3},
		{Do: cancelTimer, All: true},
		{Do: setTimer, Days: 20},
		{Do: send, Messages: []sent{m}},
		{Do: setTimer, Days: 3},
		{Do: moveTimer, Pick: 2, For: 50 * time.Millisecond},
		{Do: setTimer, Days: 3},
		{Do: settle},
		{Do: cancelTimer, Pick: 2},
		{Do: passDays, Days: 7},
	}}

	require.Zero(t, newTheatre(t, 1).play(h))
}

// The manual says that a removed timer runs at once if its letter is reopened. The judge called that early.
func TestMixed_ReopenedTimer(t *testing.T) {
	t.Parallel()

	h := history{Steps: []step{{Do: setTimer, Days: 20}, {Do: remove, All: true}, {Do: reopen, All: true}}}

	require.Zero(t, newTheatre(t, 1).play(h))
}

// withTimers adds timers to some histories. It has its own random numbers, so that the other steps of a seed stay.
func withTimers(seed uint64, steps []step) []step {
	d := &drawer{Rand: rand.New(rand.NewPCG(seed, 1))}
	if !d.chance(0.4) {
		return steps
	}
	for _, s := range steps {
		for i := range s.Messages {
			s.Messages[i].SetsTimer = d.chance(0.2)
		}
	}
	for range 1 + d.IntN(3) {
		at := d.IntN(len(steps) + 1)
		for _, do := range []feature{setTimer, setTimer, oneOf(d, features{setTimer, moveTimer}), oneOf(d, features{moveTimer, cancelTimer}), cancelTimer} {
			s := step{Do: do, After: oneOf(d, []int{0, 2}), Pick: d.IntN(100), For: d.millis(150), Days: oneOf(d, []int{0, 0, 3, 20})}
			steps = slices.Insert(steps, at, s)
			at = min(at+1+d.IntN(2), len(steps))
		}
	}
	return steps
}

func (w *world) timers() inbox.Timers {
	timers := inbox.NewTimers(w.Schema, w.consumerName())
	if w.History.Settings.has(codec) {
		return timers.WithCodec(reversingCodec{})
	}
	return timers
}

// changeTimers sets a new timer, or moves or cancels timers of today. The purge may have freed older ids.
func (w *world) changeTimers(ctx context.Context, s step) error {
	today := w.seen.today()
	names := picked(s, w.timersOf[today])
	if s.Do == setTimer {
		names = []string{fmt.Sprintf("timer %d of day %d", len(w.timersOf[today]), today)}
		w.timersOf[today] = append(w.timersOf[today], names...)
	}
	for _, name := range names {
		err := pgx.BeginFunc(ctx, w.pool, func(tx pgx.Tx) error { return w.changeTimer(ctx, tx, name, s) })
		if err != nil && (s.Do == setTimer || !errors.Is(err, inbox.ErrTimerDue)) {
			return err
		}
	}
	return nil
}

func (w *world) changeTimer(ctx context.Context, tx pgx.Tx, name string, s step) error {
	if s.Do == cancelTimer {
		cancelled, err := w.timers().Cancel(ctx, tx, name)
		if cancelled {
			_, err = tx.Exec(ctx, `UPDATE wanted SET cancelled = true WHERE name = $1`, name)
			time.Sleep(s.For / 2) // the timer may become due before the commit
		}
		return err
	}
	timer := inbox.Timer{ID: name, After: s.For + time.Duration(s.Days)*day, Payload: fmt.Append(nil, w.seen.now())}
	if _, err := tx.Exec(ctx, noteWanted, name, string(timer.Payload), timer.After.Microseconds()); err != nil {
		return err
	}
	return w.timers().Set(ctx, tx, timer)
}

// setter sets a timer in the handler's transaction.
type setter func(inbox.Timer) error

func (c *consumer) setIn(ctx context.Context, tx pgx.Tx) setter {
	return func(t inbox.Timer) error { return c.w.timers().Set(ctx, tx, t) }
}

func (c *consumer) setInSQL(ctx context.Context, tx *sql.Tx) setter {
	return func(t inbox.Timer) error { return c.w.timers().SetSQL(ctx, tx, t) }
}

func (c *consumer) setInBatch(ctx context.Context, b *pgx.Batch) setter {
	return func(t inbox.Timer) error { return c.w.timers().QueueSet(ctx, b, t, nil) }
}

// setTimerOf gives each attempt a timer of its own, which must not fire if the attempt is rolled back.
func (c *consumer) setTimerOf(m sent, exec statements, set setter) error {
	timer := inbox.Timer{ID: fmt.Sprintf("timer of %s at %d", m.Name, c.w.seen.now()), After: 30 * time.Millisecond, Payload: []byte(m.Name)}
	if err := exec(noteWanted, timer.ID, m.Name, timer.After.Microseconds()); err != nil {
		return err
	}
	return set(timer)
}

// fireTimers handles the timers, and passes other messages on. Every third attempt fails after its effect.
func (c *consumer) fireTimers(next handler.Func) handler.Func {
	return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if !isTimer(msg) {
			return next(ctx, tx, msg)
		}
		c.noteStart(msg)
		if _, err := tx.Exec(ctx, `INSERT INTO fired VALUES ($1, $2)`, msg.ID, string(msg.Payload)); err != nil {
			return err
		}
		if c.w.timerAttempts.Add(1)%3 == 0 {
			return errModel
		}
		return nil
	}
}

func isTimer(msg *handler.Message) bool { return msg.Origin.Transport == "timer" }

// findBrokenTimer returns a broken promise and its timer. $1 lists the discarded ones,
// which may run early if they were reopened.
const findBrokenTimer = `
	SELECT broken, detail
	FROM (
		SELECT
			CASE
				WHEN w.cancelled IS NOT FALSE THEN CASE WHEN f.n > 0 OR s.state IS NOT NULL THEN '` + notCancelled + `' END
				WHEN f.n > 1 THEN '` + doubled + `'
				WHEN f.at < w.not_before AND (name = ANY ($1)) IS NOT TRUE THEN '` + early + `'
				WHEN f.body NOT IN (w.body, '` + editedBody + `') THEN '` + altered + `'
				WHEN f.n = 1 OR name = ANY ($1) OR name IN (SELECT message_text FROM dead_letters WHERE state = 'open') THEN NULL
				WHEN s.state = 'scheduled' AND s.ready_at - w.not_before BETWEEN '0' AND '1 minute' THEN NULL
				ELSE '` + lost + `'
			END AS broken,
			format('%s: wanted %s, fired %s, stored %s', name, w, f, s) AS detail
		FROM wanted AS w
		FULL JOIN (SELECT name, count(*) AS n, min(at) AS at, min(body) AS body FROM fired GROUP BY name) AS f USING (name)
		LEFT JOIN (SELECT message AS name, state, ready_at FROM stored) AS s USING (name)
	) AS judged
	WHERE broken IS NOT NULL
	LIMIT 1`

// judgeTimers requires of each timer one effect, none before its time, and none after a cancel or a rollback.
func (w *world) judgeTimers(ctx context.Context) error {
	var v verdict
	err := w.pool.QueryRow(ctx, findBrokenTimer, w.seen.everDiscarded()).Scan(&v.Broken, &v.Detail)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil
	}
	if err != nil {
		return err
	}
	return &broken{v}
}
