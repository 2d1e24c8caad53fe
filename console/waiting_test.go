package console_test

import (
	"context"
	"errors"
	"fmt"
	"html"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/consoletest"
	"github.com/semel-go/semel/internal/testkit/services"
)

func packParcel(msg *handler.Message) { _ = msg.Headers[9] }

func printLabel(msg *handler.Message) { _ = msg.Headers[8] }

// A deploy makes a strict consumer fail, and its messages wait ten hours for their retries.
// After the fix, an operator runs one cause, and the messages behind it follow in order.
func TestWaiting_RunNow(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.handler.SearchFor(time.Hour)
	var fixed atomic.Bool
	in, err := inbox.New(b.Pool, "billing", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		switch {
		case fixed.Load():
		case msg.ID == "evt-8":
			packParcel(msg)
		case msg.ID == "evt-9":
			printLabel(msg)
		default:
			return errors.New("<b>no tariff</b> for " + msg.ID)
		}
		_, err := tx.Exec(ctx, `INSERT INTO effects VALUES ($1, convert_to(clock_timestamp()::text, 'UTF8'))`, []byte(msg.ID))
		return err
	}, inbox.Config{
		Schema: b.Schema, Ordering: inbox.Strict, Logger: slog.New(slog.DiscardHandler), Workers: 2,
		QuickDelay: time.Millisecond, QuickMaxDelay: time.Millisecond, Retry: inbox.Retry{Attempts: 8, Delay: 10 * time.Hour, MaxDelay: 10 * time.Hour},
	})
	require.NoError(t, err)
	for _, n := range []int{1, 2, 3, 4, 5, 8, 9} {
		msg := consoletest.Order(n)
		if n == 5 {
			msg.Key = []byte("order-1")
		}
		outcome, err := in.Process(t.Context(), msg)
		require.NoError(t, err)
		require.Equal(t, handler.Stored, outcome)
	}
	b.Exec(t, `UPDATE inbox_messages SET ready_at = now() + seq * interval '1 hour' WHERE ready_at IS NOT NULL`) // jitter may choose a short pause

	p := b.visit(t, "ann").get("").follow("Waiting").says(http.StatusOK, "6 messages are waiting for a retry, from 3 causes", "“billing” fails on order.paid",
		"<b>no tariff</b> for *", "panics in console_test.packParcel", "panics in console_test.printLabel")
	require.NotContains(t, p.html, "secret")
	p.follow("order-1").says(http.StatusOK, "evt-1", "is still waiting")
	p.follow("More messages").says(http.StatusOK, "4 messages are waiting for a retry, from 1 cause", "order-4")
	p.get("waiting?consumer=shipping").says(http.StatusOK, "No message of “shipping” is waiting")
	b.visit(t, "viewer").get("waiting").says(http.StatusOK, "You have read-only access").press("Run 4 now").says(http.StatusForbidden)
	p.press("Run 4 now", "token", "wrong").says(http.StatusForbidden)
	p.press("Run 4 now", "at", "soon").says(http.StatusBadRequest)

	p.get("waiting?search=EVT-2").says(http.StatusOK, "1 message is waiting").press("Run 1 now").says(http.StatusOK, "1 message was made ready", "3 delayed, the others ready")
	p.press("Run 4 now").says(http.StatusOK, "3 messages were made ready")
	p.press("Run 4 now").says(http.StatusOK, "0 messages were made ready")

	fixed.Store(true)
	var worker sync.WaitGroup
	worker.Go(func() { require.NoError(t, in.Work(t.Context())) })
	t.Cleanup(worker.Wait)
	b.Await(t, 5, `SELECT count(*) FROM effects`)
	require.EqualValues(t, 1, b.Count(t, `SELECT count(*) FROM effects AS a, effects AS z WHERE a.id = 'evt-1' AND z.id = 'evt-5'
		AND convert_from(a.payload, 'UTF8')::timestamptz < convert_from(z.payload, 'UTF8')::timestamptz`))
	p.get("waiting").says(http.StatusOK, "2 messages are waiting for a retry, from 2 causes")
	p.get("decisions").says(http.StatusOK, "anntriggered an immediate run of 4 messages")
}

func TestWaiting_RunNowOutlastsItsRequest(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.Delay(t, 1, 3, "no carrier for %s")
	p := b.visit(t, "ann").get("waiting")
	b.handler.WaitForNoCount()
	tx, err := b.Pool.Begin(t.Context())
	require.NoError(t, err)
	defer func() { _ = tx.Rollback(t.Context()) }()
	_, err = tx.Exec(t.Context(), `LOCK decisions IN SHARE MODE`)
	require.NoError(t, err)

	p = p.press("Run 3 now").says(http.StatusOK, "has started to make the messages ready")

	require.NoError(t, tx.Rollback(t.Context()))
	b.Await(t, 3, `SELECT count(*) FROM inbox_messages WHERE ready_at <= now()`)
	p.await("3 messages were made ready").says(http.StatusOK, "3 not yet run")
	p.get("waiting?running=forgotten").says(http.StatusOK, "has no result", "another replica")
}

// All messages of a consumer have failed for minutes. After the repair they succeed, in the same minute as the
// last failures. A message that succeeds after a few quick attempts shows no repair.
func TestWaiting_FailuresEndWithTheRepair(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.Exec(t, `
		INSERT INTO consumers (id, name) VALUES (consumer_id('billing'), 'billing');
		INSERT INTO activity_figures (consumer_id, minute, failed, handled)
		SELECT consumer_id('billing'), date_trunc('minute', now()) - n * interval '1 min', 50, 2 FROM generate_series(0, 6) AS n;
		INSERT INTO activity_messages (consumer_id, message_id, outcome, error, at) VALUES
			(consumer_id('billing'), message_id('old'), 'failed', 'no tariff', now() - interval '5 min'),
			(consumer_id('billing'), message_id('new'), 'failed', 'no tariff', now() - interval '1 s');
		INSERT INTO processed_messages (consumer_id, message_id, outcome) VALUES (consumer_id('billing'), message_id('new'), 1)`)
	ann := b.visit(t, "ann")
	ann.get("waiting").says(http.StatusOK, "Messages are failing")

	b.Exec(t, `INSERT INTO processed_messages (consumer_id, message_id, outcome) VALUES (consumer_id('billing'), message_id('old'), 1)`)

	ann.get("waiting").says(http.StatusOK, "No message is waiting for a retry")
	ann.get("").omits("keep failing")
}

func TestWaiting_SearchGivesUp(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.Delay(t, 1, 1, "no carrier for %s")
	b.Exec(t, `CREATE OR REPLACE FUNCTION error_cause(errors text[]) RETURNS text LANGUAGE sql AS $$ SELECT '' FROM pg_sleep(3600) $$`)
	b.handler.SearchFor(50 * time.Millisecond)

	b.visit(t, "ann").get("waiting?search=carrier").says(http.StatusOK, "The search stopped", "to search them all")
}

func TestDead_Search(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.handler.SearchFor(time.Hour)
	b.KillOrders(t, 1, 2)
	b.Exec(t, `INSERT INTO dead_letters (consumer_id, message_id, message_text, reason, errors)
		SELECT consumer_id('shipping'), gen_random_uuid(), 'm' || n, 'permanent', ARRAY['refused', CASE WHEN n % 40 = 0 THEN 'Größe: 100%' ELSE '100 kg' END]
		FROM generate_series(1, 2100) AS n`)
	ann := b.visit(t, "ann")
	search := func(text string) *page { return ann.get("dead?search=" + url.QueryEscape(text)) }

	p := search("CARRIER for order-2").says(http.StatusOK, "1 dead letter has", "order-2")
	require.NotContains(t, p.html, "order-1")
	require.NotContains(t, p.html, `href="cause`, "the buttons of a cause act on more than the matches")
	search("gRÖße: 100%").says(http.StatusOK, "More than 50 dead letters have", "m2080").follow("Older").says(http.StatusOK, "2 older dead letters have", "m40")
	search("100_kg").says(http.StatusOK, "No dead letter has")
	ann.get("dead?reason=permanent&search=carrier").says(http.StatusOK, "No dead letter has")
	search("\x00").says(http.StatusBadRequest, "A search must be text")

	b.handler.SearchFor(0)
	search("carrier").says(http.StatusOK, "The search stopped after 2,000 dead letters").follow("Continue the search").says(http.StatusOK, "2 older dead letters have")
}

// With the default settings, no record holds the key of a handled message. The page then said that it never arrived.
func TestMessage_KeyOfAHandledMessage(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.Fixed.Store(true)
	_, err := b.Inbox.Process(t.Context(), consoletest.Order(1))
	require.NoError(t, err)

	p := b.visit(t, "ann").get("message?q=order-1").says(http.StatusOK, "the key or correlation id of handled messages", "inbox.ActivityAll")

	require.NotContains(t, p.html, "never arrived")
}

func TestPayload_IndentsJSON(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	deep := strings.Repeat("[", 9000) + strings.Repeat("]", 9000)
	wide := strings.Repeat("[", 30) + strings.Repeat("1,", 20_000) + "1" + strings.Repeat("]", 30)
	brackets := `"\"` + strings.Repeat("[", 40) + `"`
	b := setup(t)
	ann := b.visit(t, "ann")
	for i, tt := range []struct{ payload, want string }{
		{`{"z":1.10,"z":12345678901234567890e+2,"a":["\u00e9<"]}`, "{\n  \"z\": 1.10,\n  \"z\": 12345678901234567890e+2,\n  \"a\": [\n    \"\\u00e9<\"\n  ]\n}"},
		{"[" + brackets + "]", "[\n  " + brackets + "\n]"},
		{`{"cut":1,`, `{"cut":1,`},
		{deep, deep},
		{wide, wide},
	} {
		msg := consoletest.Order(i)
		msg.Payload = []byte(tt.payload)

		p := ann.get(fmt.Sprint("message?letter=", b.Kill(t, msg))).press("Show payload")

		require.True(t, strings.Contains(html.UnescapeString(p.html), ">\n"+tt.want+"</pre>"), "payload %d", i)
		require.Equal(t, tt.payload, p.press("Download").html)
		draft := html.UnescapeString(textField.FindStringSubmatch(p.html)[1])
		p.press("Replay 1 corrected", "payload", draft).says(http.StatusBadRequest, "unchanged")
	}
}

func TestWaiting_TimersAreScheduled(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	require.NoError(t, pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) error {
		return inbox.NewTimers(b.Schema, "expiry").Set(t.Context(), tx, inbox.Timer{ID: "expire-7", After: time.Hour})
	}))
	ann := b.visit(t, "ann")

	ann.get("").await("1 scheduled")
	ann.get("waiting").says(http.StatusOK, "No message is waiting for a retry", "Scheduled", "0000 0 1")
	ann.get("message?q=expire-7").says(http.StatusOK, "is scheduled for")
}

// The name of an account comes from a customer. Each page names the account as text, and
// none calls its wait a retry.
func TestWaiting_AccountBacklogs(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.Exec(t, `
		INSERT INTO consumers (id, name) VALUES (consumer_id('billing'), 'billing');
		INSERT INTO inbox_messages (consumer_id, message_id, message_text, key_hash, ready_at, waits_for, waits_since)
		SELECT consumer_id('billing'), message_id('evt_' || n), 'evt_' || n, n, now() + interval '1 h', '<img>' || n, now() - n * interval '1 min'
		FROM generate_series(1, 25) AS n;
		INSERT INTO inbox_messages (consumer_id, message_id, message_text, key_hash) VALUES (consumer_id('billing'), message_id('next'), 'next', 25)`)
	ann := b.visit(t, "ann")

	overview := ann.get("").await("Figures as of").says(http.StatusOK, calm, "waiting for 25 breakers", "The longest wait is for “<img>25”", "26 waiting")
	waiting := overview.follow("Waiting").says(http.StatusOK, "Messages are waiting for a breaker", "“<img>25”billing unknown2", "“<img>16”", "More of the 25")
	first := ann.get("message?q=evt_25").says(http.StatusOK, "has been waiting for “<img>25” since")
	next := ann.get("message?q=next").says(http.StatusOK, "Their key is waiting for “<img>25”")

	require.NotContains(t, textOf(waiting.html), "“<img>15”")
	for _, p := range []*page{overview, waiting, first, next} {
		require.NotRegexp(t, `<img>|Run now|next attempt`, p.html)
	}
}
