package inboxmodel_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/services"
)

// timerTables holds the service's own notes. A row of wanted commits with each successful Set or
// Cancel, so restores and passing days treat it like its timer. Its name is the timer's id.
const timerTables = `
	CREATE TABLE wanted (
		name text PRIMARY KEY, body text NOT NULL, not_before timestamptz NOT NULL, cancelled bool NOT NULL DEFAULT false,
		key text NOT NULL DEFAULT '', step bigint, not_after timestamptz
	);
	CREATE TABLE fired (name text NOT NULL, body text NOT NULL, key text NOT NULL DEFAULT '', at timestamptz NOT NULL DEFAULT clock_timestamp(), ` + writerColumns + `)`

// idOfTimer is the id of the scheduled timer whose name or id is $1.
const idOfTimer = `coalesce((SELECT t.message_text FROM timers AS t WHERE t.name = $1), $1)`

// noteWanted follows Set. The due time counts from a moment between the start of the transaction and now.
// $5 orders the timers that the steps set, and is NULL for those of handlers.
const noteWanted = `
	INSERT INTO wanted
	SELECT ` + idOfTimer + `, $2, now() + wait, false, $4, $5, clock_timestamp() + wait
	FROM (VALUES ($3::bigint * interval '1 microsecond')) AS timer (wait)
	ON CONFLICT (name) DO UPDATE
	SET body = excluded.body, not_before = excluded.not_before, cancelled = false, key = excluded.key, step = excluded.step, not_after = excluded.not_after`

// countUnfinished counts the timers of the name $1 that can still run. $2 lists those that were ever discarded.
const countUnfinished = `
	SELECT count(*) FROM wanted
	WHERE starts_with(name, $1 || '#') AND NOT cancelled AND (name = ANY ($2)) IS NOT TRUE AND name NOT IN (SELECT name FROM fired)`

// namedPrefix begins each Timer.Name of the steps.
const namedPrefix = "named "

func TestMixed_Timers(t *testing.T) {
	t.Parallel()
	services.Slow(t)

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

// The manual says that a removed timer runs at once if its letter is reopened. The checker called that early.
func TestMixed_ReopenedTimer(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	h := history{Steps: []step{{Do: setTimer, Days: 20}, {Do: remove, All: true}, {Do: reopen, All: true}}}

	require.Zero(t, newTheatre(t, 1).play(h))
}

// A dead message blocks its key, so a named timer is moved while it waits behind that, and again after it has run.
func TestMixed_NamedTimers(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	m := (&drawer{}).plainMessage("a")
	m.SetsTimer, m.NamesTimer, m.Failures = true, true, 100
	h := history{features{viaInbox, twoProcesses, codec}, []step{
		{Do: send, Messages: []sent{m}},
		{Do: settle},
		{Do: setTimer, Named: true, Key: "a"},
		{Do: setTimer, Named: true, Key: "a"},
		{Do: setTimer, Named: true, Key: "b"},
		{Do: settle},
		{Do: moveTimer, All: true, Key: "b", Days: 3},
		{Do: cancelTimer, All: true},
		{Do: discard, All: true},
		{Do: settle},
		{Do: moveTimer, All: true, Key: "a"},
	}}

	require.Zero(t, newTheatre(t, 1).play(h))
}

// The checker let every timer run early that was ever discarded, even before that or without a reopening.
func TestMixed_DiscardExcusesNoEarlyTimer(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.Exec(t, timerTables+`; INSERT INTO wanted VALUES ('a', '', now() + interval '1 day'); INSERT INTO fired VALUES ('a', '')`)
	w := &world{pool: b.Pool, seen: &observations{}}
	w.seen.discard("a")

	var found *broken
	require.ErrorAs(t, w.checkTimers(t.Context()), &found)
	require.Equal(t, early, found.Broken)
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
	for i := range steps {
		s := &steps[i]
		if s.Do == setTimer || s.Do == moveTimer {
			s.Named, s.Key = s.Do == setTimer && d.chance(0.5), oneOf(d, []string{"", "a", "a", "b"})
		}
		for j := range s.Messages {
			s.Messages[j].NamesTimer = s.Messages[j].SetsTimer && d.chance(0.5)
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
		if s.Named {
			names[0] = namedPrefix + names[0]
		}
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
		return w.cancelTimer(ctx, tx, name, s)
	}
	now := w.seen.now()
	timer := inbox.Timer{ID: name, Key: []byte(s.Key), After: s.For + time.Duration(s.Days)*day, Payload: fmt.Append(nil, now)}
	if strings.HasPrefix(name, namedPrefix) {
		timer.ID, timer.Name = "", name
	}
	if err := w.timers().Set(ctx, tx, timer); err != nil {
		return err
	}
	if _, err := tx.Exec(ctx, noteWanted, name, string(timer.Payload), timer.After.Microseconds(), s.Key, now); err != nil {
		return err
	}
	var unfinished int
	discarded, _ := w.seen.discarded()
	err := tx.QueryRow(ctx, countUnfinished, name, discarded).Scan(&unfinished)
	if unfinished > 1 {
		return &broken{verdict{doubled, fmt.Sprintf("%s has %d unfinished timers", name, unfinished)}}
	}
	return err
}

func (w *world) cancelTimer(ctx context.Context, tx pgx.Tx, name string, s step) error {
	var id string
	if err := tx.QueryRow(ctx, `SELECT `+idOfTimer, name).Scan(&id); err != nil {
		return err
	}
	cancelled, err := w.timers().Cancel(ctx, tx, name)
	if cancelled {
		_, err = tx.Exec(ctx, `UPDATE wanted SET cancelled = true WHERE name = $1`, id)
		time.Sleep(s.For / 2) // the timer may become due before the commit
	}
	return err
}

// allowRemovedTimer precedes the reopening of a letter. Only a removed timer may then run before its time, and only from now on.
func (w *world) allowRemovedTimer(ctx context.Context, letter *dlq.Letter) error {
	if letter.Reason != dlq.Removed {
		return nil
	}
	_, err := w.pool.Exec(ctx, `UPDATE wanted SET not_before = least(not_before, now()) WHERE name = $1`, nameOf(letter.Message))
	return err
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
	name := fmt.Sprintf("timer of %s at %d", m.Name, c.w.seen.now())
	timer := inbox.Timer{ID: name, After: 30 * time.Millisecond, Payload: []byte(m.Name)}
	if m.NamesTimer {
		timer.ID, timer.Name, timer.Key = "", name, []byte(m.Key)
	}
	if err := set(timer); err != nil {
		return err
	}
	return exec(noteWanted, name, m.Name, timer.After.Microseconds(), string(timer.Key), nil)
}

// fireTimers handles the timers, and passes other messages on. Every third attempt fails after its effect.
func (c *consumer) fireTimers(next handler.Func) handler.Func {
	return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if !isTimer(msg) {
			return next(ctx, tx, msg)
		}
		c.noteStart(msg)
		if _, err := tx.Exec(ctx, `INSERT INTO fired VALUES ($1, $2, $3)`, msg.ID, string(msg.Payload), string(msg.Key)); err != nil {
			return err
		}
		if c.w.timerAttempts.Add(1)%3 == 0 {
			return errModel
		}
		return nil
	}
}

func isTimer(msg *handler.Message) bool { return msg.Origin.Transport == "timer" }

// findBrokenTimer returns a broken promise and its timer. $1 lists the discarded ones, and $2 also
// those that were reopened, and so lost their place. $3 reports that the consumer has always kept order.
const findBrokenTimer = `
	SELECT broken, detail
	FROM (
		SELECT
			CASE
				WHEN w.cancelled IS NOT FALSE THEN CASE WHEN f.n > 0 OR s.state IS NOT NULL THEN '` + notCancelled + `' END
				WHEN f.n > 1 THEN '` + doubled + `'
				WHEN f.at < w.not_before THEN '` + early + `'
				WHEN f.body NOT IN (w.body, '` + editedBody + `') OR f.key <> w.key THEN '` + altered + `'
				WHEN $3 AND w.key <> '' AND (name = ANY ($2)) IS NOT TRUE AND EXISTS (
					SELECT FROM wanted AS later JOIN fired AS ran USING (name)
					WHERE later.key = w.key AND later.step > w.step AND later.not_before > w.not_after AND ran.at < f.at
						AND (later.name = ANY ($2)) IS NOT TRUE
				) THEN '` + reordered + `'
				WHEN f.n = 1 OR name = ANY ($1) OR name IN (SELECT message_text FROM dead_letters WHERE state = 'open') THEN NULL
				WHEN s.state = 'behind' AND w.key IN (SELECT as_text(d.key) FROM dead_letters AS d WHERE d.state = 'open') THEN NULL
				-- A process with BestEffort may still take messages past a letter. The last check has no such letter.
				WHEN s.state <> 'scheduled' AND NOT $3 AND EXISTS (
					SELECT FROM inbox_messages AS i JOIN dead_letters AS d ON d.id = i.dead_letter_id
					WHERE i.parked_at IS NOT NULL AND d.state = 'open'
				) THEN NULL
				WHEN s.state = 'scheduled' AND s.ready_at - w.not_before BETWEEN '0' AND '1 minute' THEN NULL
				ELSE '` + lost + `'
			END AS broken,
			format('%s: wanted %s, fired %s, stored %s', name, w, f, s) AS detail
		FROM wanted AS w
		FULL JOIN (SELECT name, count(*) AS n, min(at) AS at, min(body) AS body, min(key) AS key FROM fired GROUP BY name) AS f USING (name)
		LEFT JOIN (SELECT message AS name, state, ready_at FROM stored) AS s USING (name)
	) AS checked
	WHERE broken IS NOT NULL
	LIMIT 1`

// checkTimers requires of each timer one effect, none before its time, and none after a cancel or a rollback.
func (w *world) checkTimers(ctx context.Context) error {
	var v verdict
	ever, still := w.seen.discarded()
	err := w.pool.QueryRow(ctx, findBrokenTimer, still, ever, w.seen.wasAlwaysOrdered()).Scan(&v.Broken, &v.Detail)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil
	}
	if err != nil {
		return err
	}
	return &broken{v}
}
