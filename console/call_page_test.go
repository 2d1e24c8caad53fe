package console_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/console"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/codectest"
	"github.com/semel-go/semel/internal/testkit/consoletest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// call opens the unknown call of a message from the list.
func (v *visitor) call(message string) *page {
	v.t.Helper()
	return v.get("calls").follow("for " + message)
}

// An operator resolves a call as done and leaves the response empty, so the handler fails. The response can
// be added once, and only from a page that showed the call as done.
func TestCallPage_ResponseAfterwards(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.LoseAnswer(t, 1)
	b.Work(t)
	early := b.visit(t, "ben").call("evt-1")
	ann := b.visit(t, "ann").call("evt-1").press("Resolve", "found", "done").await("Add the response and replay")
	late := b.visit(t, "ben").get("call?" + ann.url.RawQuery)
	b.Fixed.Store(true)

	early.press("Resolve", "found", "done", "result", "R-0").says(http.StatusConflict, "ann decided first", "R-0")
	ann.press("Add the response").says(http.StatusBadRequest, "Paste the provider's response")
	done := ann.press("Add the response", "result", "R-1").says(http.StatusOK)
	late.press("Add the response", "result", "R-2").says(http.StatusConflict, "ann decided first")

	b.Await(t, 1, `SELECT count(*) FROM effects`)
	require.EqualValues(t, 1, b.Count(t, `SELECT count(*) FROM calls WHERE result = 'R-1' AND attempts = 1`))
	require.NotContains(t, done.html, "R-1", "a response is as private as a payload")
}

// A replayed mismatch and the first message with its id each have a call of the same step. The decision on the
// mismatch's call appears on that call's page, and not on the other's.
func TestCallPage_DecisionOnTheCallOfAMismatch(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.reuseID(t)
	var first string
	require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT format('call?consumer=%s&message=%s&step=%s', consumer_id, message_id, step) FROM calls`).Scan(&first))
	b.Fixed.Store(false)
	b.replayAs(t, handler.Dead)
	b.Exec(t, `UPDATE calls SET deadline = now()`)
	ann, stale := b.visit(t, "ann"), b.visit(t, "ben").call("evt-1")

	decided := ann.call("evt-1").press("Resolve", "found", "not-done", "confirm", "1")

	ann.get(first).says(http.StatusOK, "is done").omits("resolved the call")
	decided.says(http.StatusOK, "ann resolved the call", "the provider did not carry it out")
	stale.press("Resolve", "found", "retry", "confirm", "1").says(http.StatusConflict, "ann decided first")
}

// The pages of a call and an event show no stored content to any role, and only a role that may decide can act.
func TestCallAndEventPages_Rights(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.LoseAnswer(t, 1)
	b.Exec(t, `UPDATE calls SET result = 'secret', error_body = 'secret', error_body_at = now()`)
	event := "event?id=" + b.Quarantine(t, "order-1", "too large")
	call := "call?" + b.visit(t, "ann").call("evt-1").url.RawQuery

	for path, label := range map[string]string{call: "Resolve 1 call", event: "Retry 1 event"} {
		b.visit(t, "guest").get(path).says(http.StatusForbidden)
		viewer := b.visit(t, "viewer").get(path).says(http.StatusOK, "You have read-only access")
		require.Contains(t, viewer.html, "disabled>"+label)
		viewer.press(label, "found", "retry", "confirm", "1").says(http.StatusForbidden, "You do not have permission to do this")
		require.NotContains(t, viewer.html+b.visit(t, "ann").get(path).html, "secret")
		decided := b.visit(t, "decider").get(path).press(label, "found", "retry", "confirm", "1").says(http.StatusOK, "decider")
		require.NotContains(t, decided.html, "secret")
	}
	require.EqualValues(t, 2, b.Count(t, `SELECT count(*) FROM decisions WHERE action IN ('resolve_call', 'retry_event')`))

	// A result that the console's codec cannot decode does not hide its call.
	b.Exec(t, `UPDATE calls SET state = 2, error = NULL, result = 'x', result_codec = 'lost-key'`)
	_, withCodec := serve(t, b.Pool, console.Config{Schema: b.Schema, Authorize: consoletest.Authorize, Codec: codectest.New("key-1")})
	visit(t, withCodec+"/ann/").get(call).says(http.StatusOK, "evt-1 is done")
}

// A request may still be running, or its lease was set by hand never to end. Only the first blocks a decision.
func TestCallPage_UnderWay(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.LoseAnswer(t, 1)
	ann := b.visit(t, "ann")

	b.Exec(t, `UPDATE calls SET lease_until = now() + interval '1 hour', lease_owner = gen_random_uuid()`)
	require.Contains(t, ann.call("evt-1").says(http.StatusOK, "may still be running").html, "disabled>Resolve")
	b.Exec(t, `UPDATE calls SET lease_until = '9999-01-01'`)
	require.NotContains(t, ann.call("evt-1").html, "disabled>Resolve")
}

// More calls and events need a decision than the lists can page through. The last page says how to reach the
// others, and each of them has its own page.
func TestLists_BeyondTheLastPage(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.LoseAnswer(t, 1)
	ann := b.visit(t, "ann")
	oldest := "call?" + ann.call("evt-1").url.RawQuery
	b.Exec(t, `INSERT INTO calls (consumer_id, message_id, step, idempotency_key, state)
		SELECT consumer_id('shipping'), gen_random_uuid(), 'charge', n::text, 4 FROM generate_series(1, 10050) AS n`)
	b.Exec(t, `INSERT INTO outbox (id, aggregatetype, aggregateid, type, payload, quarantined_at)
		SELECT gen_random_uuid(), 'order', n::text, 'OrderPacked', '', now() FROM generate_series(1, 10050) AS n`)
	newest := b.Quarantine(t, "order-1", "too large")

	for list, links := range map[string][2]string{"calls": {"Older calls", "Newer calls"}, "outbox": {"Newer events", "Older events"}} {
		last := ann.get(list+"?skip=9950").follow(links[0]).says(http.StatusOK, "The list ends here")
		require.NotContains(t, last.html, links[0])
		require.Equal(t, "skip=9950", last.follow(links[1]).url.RawQuery)
	}
	ann.get(oldest).says(http.StatusOK, "Resolve 1 call")
	ann.get("event?id="+newest).says(http.StatusOK, "Retry 1 event")
}

// An operator pastes a cut-off response, and the handler fails on it. The call is listed again, and takes
// another response while its message is an open dead letter. A page that showed the earlier one changes nothing.
func TestCallPage_ReplacesAnEnteredResponse(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.LoseAnswer(t, 1)
	b.Work(t)
	ann := b.visit(t, "ann").call("evt-1").press("Resolve", "found", "done", "result", "R-").await("Replace the response and replay").says(http.StatusOK, "no carrier")
	ben := b.visit(t, "ben").call("evt-1")

	ann.press("Replace the response", "result", "R-0").await("Replace the response and replay")
	ben.press("Replace the response", "result", "R-2").says(http.StatusConflict, "ann decided first", "R-2")
	last := ann.call("evt-1")
	b.Fixed.Store(true)
	last.press("Replace the response", "result", "\ufeffR-1\r\n").await("resolved")

	b.Await(t, 1, `SELECT count(*) FROM effects`)
	require.EqualValues(t, 1, b.Count(t, `SELECT count(*) FROM calls WHERE result = 'R-1' AND attempts = 1`))
	ann.get("calls").omits("evt-1")
}

// A call whose response was left out or not kept is listed while its message is dead. One with the
// provider's own response is not, and takes no other.
func TestCalls_ListsDoneCallsWithoutAResponse(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.LoseAnswer(t, 1)
	b.FailAfterCall(t, 2)
	b.FailAfterCall(t, 3)
	b.Exec(t, `UPDATE calls SET result = NULL, error = 'too large' WHERE message_text = 'evt-3'`)
	b.Work(t)
	ann := b.visit(t, "ann")
	ann.call("evt-1").press("Resolve", "found", "done").await("Add the response and replay")

	ann.get("calls").says(http.StatusOK, "for evt-1", "for evt-3").omits("evt-2")
	ann.get("message?q=evt-2").follow("create-invoice").says(http.StatusOK, "is done").omits("Replace the response")
}

// A call is resolved as not done and sent again, or its message is discarded before that. The page says
// nothing about the first request that would be untrue of the second.
func TestCallPage_AfterADecision(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.LoseAnswer(t, 1)
	b.LoseAnswer(t, 2)
	ann := b.visit(t, "ann")
	waiting := ann.call("evt-2").press("Resolve", "found", "retry", "confirm", "1").says(http.StatusOK, "is waiting to be sent")
	ann.get("message?letter=2").press("Discard").says(http.StatusOK).omits("is waiting to be sent")
	waiting.await("is not sent again, because its message was discarded")
	b.Fixed.Store(true)
	b.Work(t)

	resent := ann.call("evt-1").press("Resolve", "found", "not-done", "confirm", "1").await("evt-1 is done")

	resent.says(http.StatusOK, "The call was sent again afterwards", "First sent with this key", "has had 2 keys").omits("did not carry it out")
}

// A relay with Done: Delete deletes a retried event as soon as it has published it.
func TestEventPage_PublishedAndDeleted(t *testing.T) {
	t.Parallel()

	b := setup(t)
	event := "event?id=" + b.Quarantine(t, "order-1", "too large")
	ann := b.visit(t, "ann")
	ann.get(event).press("Retry 1 event").says(http.StatusOK)

	b.Exec(t, `DELETE FROM outbox`)

	ann.get(event).says(http.StatusOK, "The event was published", "ann retried the event")
	ann.get("decisions").follow("event ").says(http.StatusOK, "The event was published")
}

// The payload of a letter is deleted before its discard, so no page may promise a reopening.
func TestDiscardJob_OfRedactedLetters(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.KillOrders(t, 1, 2)
	b.Exec(t, `UPDATE dead_letters SET payload = NULL, redacted_at = now() WHERE id = 1`)

	b.visit(t, "ann").cause().says(http.StatusOK, "cannot be reopened. (1 message)").
		press("Discard 2", "confirm", "2").await("2 messages discarded").omits("reopen each")
}

// Ben opens an unknown call. Ann then enters its response, and discards the message, so the call is listed
// again. Ben's old form erased that response, and a reopening sent the call a second time.
func TestCallPage_OldFormKeepsAnEnteredResponse(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.LoseAnswer(t, 1)
	ann, ben := b.visit(t, "ann"), b.visit(t, "ben")
	old := ben.call("evt-1")
	ann.call("evt-1").press("Resolve", "found", "done", "result", "R-1")
	ann.get("message?letter=1").press("Discard")

	old.press("Resolve", "found", "not-done", "confirm", "1").says(http.StatusConflict, "ann decided first")
	old.press("Resolve", "found", "not-done", "result", "R-2").says(http.StatusConflict, "ann decided first", "R-2")

	require.EqualValues(t, 1, b.Count(t, `SELECT count(*) FROM calls WHERE result = 'R-1'`))
	current := ben.call("evt-1").says(http.StatusOK, "takes the stored response, unless you paste another")
	current.press("Resolve", "found", "not-done", "confirm", "1").says(http.StatusOK, "was not carried out")
}

// The provider has carried out a call, but its response was not kept. Ann enters it, and discards the message.
// The page then offered "did not carry it out", after which a reopening charged again.
func TestCallPage_EnteredResponseKeepsTheProvidersWord(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.FailAfterCall(t, 1)
	b.Exec(t, `UPDATE calls SET result = NULL, error = 'too large'`)
	ann := b.visit(t, "ann")
	ann.get("calls").follow("evt-1").press("Add the response", "result", "R-1")
	ann.get("message?letter=1").press("Discard")

	listed := ann.call("evt-1").says(http.StatusOK, "was carried out", "Confirm").omits("did not carry it out")
	listed.press("Resolve").says(http.StatusOK, "evt-1 is done")

	require.EqualValues(t, 1, b.Count(t, `SELECT count(*) FROM calls WHERE result = 'R-1'`))
}
