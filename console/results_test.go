package console_test

import (
	"net/http"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/console"
	"github.com/semel-go/semel/internal/testkit/consoletest"
)

// The result of "Run now" follows its messages: they may be handled, wait again, die, or not have run.
func TestWaiting_CountsWhatHappened(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.Delay(t, 1, 6, "no carrier for %s")
	before := b.visit(t, "ann").get("waiting")

	result := before.press("Run 6 now").says(http.StatusOK, "0 handled, 0 waiting again, 0 dead-lettered, 6 not yet run")
	before.press("Run 6 now").says(http.StatusOK, "0 messages were made ready").omits("have run")

	b.Exec(t, `UPDATE inbox_messages SET last_failed_at = now(), ready_at = now() + interval '1 h' WHERE message_text = 'evt-1'`)
	b.Exec(t, `UPDATE inbox_messages SET lease_owner = gen_random_uuid(), ready_at = now() + interval '1 h' WHERE message_text = 'evt-2'`)
	b.Exec(t, `DELETE FROM inbox_messages WHERE message_text = 'evt-3'`)
	b.Work(t)

	result.await("1 handled, 1 waiting again, 3 dead-lettered, 1 not yet run").says(http.StatusOK, "3 of 6 messages became dead letters").
		follow("3 dead-lettered").says(http.StatusOK, "3 dead letters")
}

// Whatever refuses a form, its page has the text that the operator has typed.
func TestProblem_KeepsTypedText(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.KillOrders(t, 1, 2)
	pool := b.NewPool(t, 2)
	_, address := serve(t, pool, console.Config{Schema: b.Schema, Authorize: consoletest.Authorize})
	cause := visit(t, address+"/ann/").cause()
	const note = "<b>asked Ben</b>"

	cause.press("Discard 2", "why", note, "confirm", "3").says(http.StatusBadRequest, note)
	cause.press("Discard 2", "why", note, "token", "old").says(http.StatusForbidden, note)
	action, values := cause.form("Discard 2", "why", note, "confirm", "2")
	cause.do(http.MethodPost, address+"/guest/start-job", values).says(http.StatusForbidden, note)
	cause.do(http.MethodPost, action, values, "Sec-Fetch-Site", "cross-site").says(http.StatusForbidden).omits(note)
	pool.Close()
	cause.do(http.MethodPost, action, values).says(http.StatusServiceUnavailable, note)
}

// insertEvents writes n events of an aggregate. They are pending, unless set changes them.
func (b *testBundle) insertEvents(t *testing.T, aggregateType, id string, n int, set string) {
	t.Helper()
	b.Exec(t, `INSERT INTO outbox (id, aggregatetype, aggregateid, type, source)
		SELECT gen_random_uuid(), $1::text, $2::text, $1 || '.changed', 'new' FROM generate_series(1, $3::int)`, aggregateType, id, n)
	b.Exec(t, `UPDATE outbox SET source = NULL`+set+` WHERE source = 'new'`)
}

// A history shows only the newest rows. Its heading, and what blocks it, come from the older ones too.
func TestMessage_HeadingComesFromAllRows(t *testing.T) {
	t.Parallel()

	const published, handled = `, published_at = now()`, `
		INSERT INTO consumers (id, name) VALUES (consumer_id('mail'), 'mail');
		INSERT INTO processed_messages (consumer_id, message_id, outcome) VALUES (consumer_id('mail'), message_id('42'), 1)`
	for name, indexes := range map[string]string{
		"Recent":  `SELECT`,
		"Indexed": `CREATE INDEX outbox_aggregateid_idx ON outbox (aggregateid, seq); CREATE INDEX outbox_correlation_id_idx ON outbox (correlation_id, seq)`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.Exec(t, indexes)
			b.Exec(t, handled)
			ann := b.visit(t, "ann")
			blocker := b.Quarantine(t, "42", "message too large")
			b.insertEvents(t, "order", "42", 130, "")
			ann.get("message?q=42").says(http.StatusOK, "42: an event is quarantined", "message too large", "At least 100 events are not published")

			b.Exec(t, `UPDATE outbox SET correlation_id = 'req-9' WHERE seq = (SELECT max(seq) FROM outbox)`)
			ann.get("message?q=req-9").says(http.StatusOK, "req-9: an event is quarantined", "message too large")

			b.Exec(t, `UPDATE outbox SET discarded_at = now() WHERE id = $1`, blocker)
			b.Exec(t, `UPDATE outbox SET source = NULL`+published+` WHERE discarded_at IS NULL`)
			ann.get("message?q=42").says(http.StatusOK, "42: an event was discarded").omits("42: handled")
		})
	}
}

// An old dead letter of a key is open, and 130 later ones are resolved.
func TestMessage_OldOpenLetter(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.insertLetters(t, 131)
	b.Exec(t, `UPDATE dead_letters SET key = 'cus_7'; UPDATE dead_letters SET state = 'resolved', resolved_at = now() WHERE id > 1`)

	b.visit(t, "ann").get("message?q=cus_7").says(http.StatusOK, "cus_7: “shipping” has given up", "Dead letter 1 of")
}

// Order 42 and customer 42 have nothing in common but their number.
func TestMessage_AggregatesWithOneID(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.insertEvents(t, "order", "42", 1, `, published_at = now()`)
	b.insertEvents(t, "customer", "42", 1, `, quarantined_at = now()`)

	both := b.visit(t, "ann").get("message?q=42").says(http.StatusOK, "Several aggregates have this id", "of order 42", "of customer 42")

	both.follow("order 42").says(http.StatusOK, "order.changed").omits("customer.changed", "quarantined")
	both.follow("customer 42").says(http.StatusOK, "customer 42: an event is quarantined").omits("order.changed")
}

// An operator copies a text from a page into a search.
func TestSearch_FindsWhatPagesPrint(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.Delay(t, 1, 2, "no tariff for %s today")
	b.insertLetters(t, 1)
	b.Exec(t, `UPDATE dead_letters SET errors = '{no tariff for order-9 today}'`)
	b.LoseAnswer(t, 3)
	b.Exec(t, `UPDATE calls SET idempotency_key = 'charge-7f3'`)
	ann := b.visit(t, "ann")
	const cause = "no tariff for * today"
	ann.get("waiting").says(http.StatusOK, cause)

	nothing := ann.get("message?q=" + url.QueryEscape(cause))
	nothing.follow("errors of dead letters").says(http.StatusOK, "1 dead letter has")
	nothing.follow("waiting messages").says(http.StatusOK, "2 messages are waiting").press("Run 2 now").says(http.StatusOK, "2 messages were made ready")

	ann.get("message?q=charge-7f3").says(http.StatusOK, "evt-3", "has an unknown outcome")
	b.Exec(t, `UPDATE calls SET state = 2`)
	ann.get("message?q=charge-7f3").says(http.StatusOK, "evt-3", "is done")
}

// Each row of a series names its message, and the list ends with the series.
func TestDecisions_ListsOneSeries(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.Exec(t, `INSERT INTO decisions (action, decided_by) VALUES ('accept_loss', 'earlier')`)
	b.Delay(t, 1, 52, "no carrier for %s")
	ann := b.visit(t, "ann")
	ann.get("waiting").press("Run 52 now")
	b.Exec(t, `INSERT INTO decisions (action, decided_by) VALUES ('accept_loss', 'later')`)

	first := ann.get("decisions").follow("List them").omits("later")
	last := first.follow("Older decisions").omits("earlier", "Older decisions")

	for _, id := range []string{"evt-1", "evt-27", "evt-52"} {
		require.Contains(t, first.html+last.html, "<bdi>"+id+"</bdi>")
	}
}

// The note of a group's discard is stored once, on the job. Each of its letters shows it.
func TestLetter_ShowsTheNoteOfItsGroup(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.KillOrders(t, 1, 2)
	ann := b.visit(t, "ann")

	ann.cause().press("Discard 2", "confirm", "2", "why", "test orders").await("2 messages discarded")

	ann.get("message?letter=2").says(http.StatusOK, "Note: test orders")
}

// The failed messages of a consumer are not stored, because their first retries run in memory. The page that
// the overview links to still has their error.
func TestWaiting_FailuresWithoutStoredMessages(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.Exec(t, failingMinutes)
	b.Exec(t, `INSERT INTO activity_messages (at, consumer_id, message_id, outcome, error)
		SELECT now(), id, gen_random_uuid(), 'failed', 'no tariff' FROM consumers`)

	b.visit(t, "ann").get("waiting?consumer=shipping").says(http.StatusOK, "no tariff", "not stored")
}
