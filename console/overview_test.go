package console_test

import (
	"net/http"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/console"
	"github.com/semel-go/semel/internal/testkit/consoletest"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

const calm = "Nothing requires action"

func TestOverview_Causes(t *testing.T) {
	t.Parallel()
	services.Slow(t)
	pgtest.NeedFsync(t)

	b := setup(t)
	ann := b.visit(t, "ann")
	ann.get("").says(http.StatusOK, calm, "configuration checks found no problem", "If Debezium publishes this outbox, none is needed")

	b.KillOrders(t, 1, 3)
	other := consoletest.Order(4)
	other.Type = "order.cancelled"
	b.Kill(t, other)

	ann.get("").says(http.StatusOK, "“shipping” fails on order.paid. 3 messages are dead-lettered.", "75% of all 4 dead letters", "“shipping” fails on order.cancelled").
		follow("View this cause").says(http.StatusOK, "3 messages have been dead-lettered", "no carrier for order-3", "Fix the cause first", "Also dead-lettered in “shipping”: order.cancelled")
}

// The page said "fails on messages without a type", as if the missing type were the cause.
func TestOverview_CauseWithoutAType(t *testing.T) {
	t.Parallel()

	b := setup(t)
	msg := consoletest.Order(1)
	msg.Type = ""
	b.Kill(t, msg)

	overview := b.visit(t, "ann").get("").says(http.StatusOK, "“shipping” fails on a message")
	cause := overview.follow("View this cause").says(http.StatusOK, "its effect will not happen")

	require.NotContains(t, textOf(overview.html+cause.html), "without a type")
}

// A single letter was reported as "1 more a minute".
func TestOverview_OneLetterHasNoRate(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.KillOrders(t, 1, 1)

	overview := b.visit(t, "ann").get("").says(http.StatusOK, "1 message is dead-lettered")
	cause := overview.follow("View this cause")

	require.NotRegexp(t, `(more|1 message|about 1) per minute`, textOf(overview.html+cause.html))
}

// 30 letters died, and two minutes later a try of five failed. The pages said that the
// cause adds messages, and listed the time of the try above earlier ones.
func TestOverview_FailedTryIsNoGrowth(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.KillOrders(t, 1, 30)
	b.Exec(t, `UPDATE dead_letters SET created_at = created_at - interval '2 min', last_failed_at = last_failed_at - interval '2 min'`)
	b.Work(t)
	ann := b.visit(t, "ann")
	ann.get("").follow("View this cause").press("Replay 5 messages")
	b.Await(t, 5, `SELECT count(*) FROM dead_letters WHERE state = 'open' AND last_failed_at > created_at + interval '1 min'`)

	overview := ann.get("").says(http.StatusOK, "30 messages are dead-lettered", "none since")
	cause := overview.follow("View this cause").says(http.StatusOK, "Fix the cause first")

	require.NotRegexp(t, `(is adding \d+ messages?|more|about \d+) per minute`, textOf(overview.html+cause.html))
	newestFirst := deathsOn(t, ann.get("dead"))
	slices.Reverse(newestFirst)
	for _, oldestFirst := range [][]time.Duration{deathsOn(t, cause), newestFirst} {
		require.NotEmpty(t, oldestFirst)
		require.IsNonIncreasing(t, oldestFirst)
	}
}

// deathsOn returns the ages of the times in the column "Died". The page omits the date of a recent time.
func deathsOn(t *testing.T, p *page) (ages []time.Duration) {
	t.Helper()
	now := time.Now().UTC().Add(time.Hour) // the database's clock may be ahead
	for _, cell := range regexp.MustCompile(`<td class="when">.*?(\d\d:\d\d:\d\d)`).FindAllStringSubmatch(p.html, -1) {
		at, err := time.Parse(time.DateTime, now.AddDate(0, 0, -1).Format(time.DateOnly)+" "+cell[1])
		require.NoError(t, err)
		ages = append(ages, now.Sub(at)%(24*time.Hour))
	}
	return ages
}

func TestSearch_ExplainsThePrefixOfWebhooks(t *testing.T) {
	t.Parallel()

	setup(t).visit(t, "ann").get("message?q=evt_5").says(http.StatusOK, "Nothing is known", "stripe:evt_1")
}

func TestOverview_Concerns(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const (
		process = `INSERT INTO activity_processes (id, consumer_id, name, started_at, seen_at)
			VALUES (gen_random_uuid(), consumer_id('mail'), 'host/1', now() - interval '1 h', now());`
		pause = process + `INSERT INTO activity_pauses (process_id, number, began_at, dependency, cause, error) SELECT id, 1, now(), 'smtp.example', `
		event = `SELECT outbox_write('order', '1', 'OrderPacked', '{}');`
		relay = `INSERT INTO relays (id, name, alive_until) VALUES (gen_random_uuid(), 'host/2', now() + interval '1 h');`
		ready = `INSERT INTO inbox_messages (consumer_id, message_id, ready_at) VALUES (consumer_id('mail'), gen_random_uuid(), now() - interval '1 h')`
		aged  = `UPDATE outbox SET created_at = now() - interval '1 h'`
	)
	tests := []struct {
		name, sql, want string
		wantCalm        bool
	}{
		{name: "Runs", sql: process, want: "mailrunning", wantCalm: true},
		{name: "Stopped", sql: process + `UPDATE activity_processes SET seen_at = now() - interval '5 min'`, want: "“mail” is not running"},
		{name: "Outage", sql: pause + `'gate', 'refused' FROM activity_processes`, want: "“mail” is waiting for smtp.example", wantCalm: true},
		{name: "LongOutage", sql: pause + `'gate', '' FROM activity_processes; UPDATE activity_pauses SET began_at = now() - interval '1 h'`, want: "Check that dependency"},
		{name: "ForgottenPause", sql: `UPDATE consumers SET paused_at = now() - interval '2 h'`, want: "“mail” was paused by an operator"},
		{name: "FreshPause", sql: `UPDATE consumers SET paused_at = now()`, want: "Paused by an operator", wantCalm: true},
		{name: "NoWorker", sql: ready, want: "None of its workers is reporting"},
		{name: "SlowWorkers", sql: process + ready, want: "Add workers or processes"},
		{name: "NeverReported", want: "not reportingunknown unknown", wantCalm: true},
		{name: "Credentials", sql: pause + `'gate', 'status 401' FROM activity_processes`, want: "smtp.example is rejecting the credentials of “mail”"},
		{name: "Stalled", sql: pause + `'stalled', '' FROM activity_processes`, want: "its messages are not making progress"},
		{name: "TooOld", sql: pause + `'too_old', '' FROM activity_processes`, want: "it received many messages older than its deduplication records"},
		{name: "NoRelay", sql: event + aged, want: "No Semel relay is running to publish 1 event"},
		{name: "Debezium", sql: event + aged, want: "if Debezium publishes this outbox, do not start one"},
		{name: "Late", sql: event + relay + aged, want: "A relay is running, but is behind on 1 event"},
		{name: "NewEvent", sql: event + relay, want: "1 relay is running", wantCalm: true},
		{
			name: "Duplicates", want: "“mail” is receiving 4100 duplicates", wantCalm: true,
			sql: `INSERT INTO activity_figures (consumer_id, minute, duplicates) VALUES (consumer_id('mail'), date_trunc('minute', now()), 4100)`,
		},
		{
			name: "Retrying", want: "“mail” is retrying 1 failed message mailbox full", wantCalm: true,
			sql: `INSERT INTO inbox_messages (consumer_id, message_id, ready_at, errors) VALUES (consumer_id('mail'), gen_random_uuid(), now() + interval '1 h', '{mailbox full}')`,
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.Exec(t, `INSERT INTO consumers (id, name) VALUES (consumer_id('mail'), 'mail');`+tt.sql)
			verdict := "1 issue requires action"
			if tt.wantCalm {
				verdict = calm
			}

			b.visit(t, "ann").get("").says(http.StatusOK, verdict, tt.want)
		})
	}
}

func TestOverview_NamesTheMinuteOfDuplicates(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.Exec(t, `INSERT INTO consumers (id, name) VALUES (consumer_id('mail'), 'mail')`)
	minute := b.Count(t, `INSERT INTO activity_figures (consumer_id, minute, duplicates)
		VALUES (consumer_id('mail'), date_trunc('minute', now()), 297) RETURNING extract(epoch FROM minute)::bigint`)

	b.visit(t, "ann").get("").says(http.StatusOK, "the minute that began at "+time.Unix(minute, 0).UTC().Format("15:04"))
}

func TestOverview_OutboxCountsAddUp(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.KillOrders(t, 1, 1)
	b.Quarantine(t, "order-1", "too large")
	b.Exec(t, `SELECT outbox_write('order', '2', 'OrderPacked', '{}'); UPDATE outbox SET created_at = now() - interval '1 h'`)
	ann := b.visit(t, "ann")

	for _, path := range []string{"", "outbox"} {
		ann.get(path).says(http.StatusOK, "Outbox 3", "2 events are not marked as published", "1 more is in quarantine.")
	}
}

func TestOverview_ErrorIsNotCalm(t *testing.T) {
	t.Parallel()

	b := setup(t)
	pool := b.NewPool(t, 2)
	_, address := serve(t, pool, console.Config{Schema: b.Schema, Authorize: consoletest.Authorize})
	_, unmigrated := serve(t, b.Pool, console.Config{Schema: b.Schema + "_none", Authorize: consoletest.Authorize})
	ann := visit(t, address+"/ann/")
	ann.get("").says(http.StatusOK, calm)

	pool.Close()

	old := ann.get("").says(http.StatusServiceUnavailable, "No current figures", "may be wrong")
	require.Contains(t, old.html, ` stale"`)
	for _, v := range []*visitor{ann, visit(t, unmigrated+"/ann/")} {
		for _, path := range pages {
			p := v.get(path).says(http.StatusServiceUnavailable, "The database is not responding as expected")
			require.NotRegexp(t, "<h1[^>]*>(Nothing|No message|No call|No event|No decision|No open)", p.html)
		}
	}
}

func TestOverview_SlowCountHoldsItsPlace(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.handler.WaitForNoCount()
	ann := b.visit(t, "ann")

	require.NoError(t, pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) error {
		_, err := tx.Exec(t.Context(), `LOCK consumers`)
		require.NotContains(t, ann.get("").says(http.StatusOK, "Counting dead letters").html, calm)
		return err
	}))

	ann.get("").await(calm)
}

func TestDead_FilterAndPaging(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.KillOrders(t, 101, 153)
	ann := b.visit(t, "ann")

	first := ann.get("dead?consumer=shipping&owner=+none").says(http.StatusOK, "53 dead letters from 1 cause", "order-153", "order-104")
	require.NotContains(t, first.html, "order-103")
	second := first.follow("Older messages").says(http.StatusOK, "order-103", "order-101")
	require.NotRegexp(t, "order-104|Older messages", second.html)
	require.Equal(t, " none", second.url.Query().Get("owner"))
	second.follow("Newest messages").says(http.StatusOK, "order-153")
	ann.get("dead?reason=mismatch").says(http.StatusOK, "No dead letter matches this filter", "53 are open without this filter")
}

func TestMessage_Search(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.KillOrders(t, 4711, 4711)
	require.NoError(t, b.Inbox.FlushActivity(t.Context()))
	ann := b.visit(t, "ann")

	for _, query := range []string{"order-4711", "+order-4711+", "4711", "Order+4711"} {
		ann.get("message?q="+query).says(http.StatusOK, "order-4711: “shipping” has given up", "failed on order.paid 3 times", "Replay 1 message")
	}
	ann.get("message?q=invoice+4711").says(http.StatusOK, "Nothing is known about “invoice 4711”")
	ann.get("message?q=1").says(http.StatusOK, "Nothing is known").follow("dead letter 1").says(http.StatusOK, "order-4711")
}
