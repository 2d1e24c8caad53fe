package console_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/services"
)

// reopenAsDead puts a replaying letter back, as if its call had been resolved with the command.
const reopenAsDead = `DELETE FROM inbox_messages; UPDATE dead_letters SET state = 'open'`

// Ann enters a wrong response while no process runs the message, or discards the message afterwards.
// She can replace the response at once, and the handler gets the right one.
func TestCallPage_ReplacesAResponseInAnyState(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.LoseAnswer(t, 1)
	ann := b.visit(t, "ann")
	queued := ann.call("evt-1").press("Resolve", "found", "done", "result", "R-0")

	queued.press("Replace the response", "result", "R-1").says(http.StatusOK)
	letter := ann.get("message?letter=1").says(http.StatusOK, "the response that ann entered")
	discarded := letter.press("Discard").follow("Check that response")
	discarded.press("Resolve", "found", "done", "result", "R-2").says(http.StatusOK)
	ann.get("message?letter=1").omits("twice").press("Reopen").says(http.StatusOK)
	b.Fixed.Store(true)
	b.Work(t)

	b.Await(t, 1, `SELECT count(*) FROM effects`)
	require.EqualValues(t, 1, b.Count(t, `SELECT count(*) FROM calls WHERE result = 'R-2' AND attempts = 1`))
	ann.get("call?"+queued.url.RawQuery).says(http.StatusOK, "cannot be changed: the handler of its message has committed").omits("Replace the response")
}

// Ann lets a call be sent again, and then learns that the provider did carry it out. Nothing has been resent,
// so she records that, and the message finishes without a second request.
func TestCallPage_DoneAfterAll(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, first := range []string{"not-done", "retry"} {
		t.Run(first, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.LoseAnswer(t, 1)
			call := b.visit(t, "ann").call("evt-1")
			call.press("Resolve", "found", first).says(http.StatusBadRequest, "needs a confirmation", "twice")

			call.press("Resolve", "found", first, "confirm", "1").
				press("Change the decision", "found", "done", "result", "R-1").says(http.StatusOK, "evt-1 is done")
			b.Fixed.Store(true)
			b.Work(t)

			b.Await(t, 1, `SELECT count(*) FROM effects`)
			require.EqualValues(t, 1, b.Requests.Load())
		})
	}
}

// Ann allows a call to be sent again, while Ben has a form open that would run its message. His form is then out
// of date, and a new one warns him and needs a confirmation.
func TestResend_EachActionNeedsAConfirmation(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	letter := func(_ *testBundle, v *visitor) *page { return v.get("message?letter=1") }
	tests := []struct {
		name, label string
		open        func(*testBundle, *visitor) *page
	}{
		{name: "Replay", label: "Replay 1 message", open: letter},
		{name: "Reopen", label: "Reopen", open: letter},
		{name: "Edit", label: "Replay 1 corrected", open: func(b *testBundle, v *visitor) *page { return letter(b, v).press("Show payload") }},
		{name: "Bulk", label: "Replay all", open: (*testBundle).causeOfFirstLetter},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.LoseAnswer(t, 1)
			ann, ben := b.visit(t, "ann"), b.visit(t, "ben")
			if tt.name == "Reopen" {
				letter(b, ann).press("Discard")
			}
			old := tt.open(b, ben)
			ann.call("evt-1").press("Resolve", "found", "not-done", "confirm", "1").says(http.StatusOK)
			if tt.name != "Reopen" {
				b.Exec(t, reopenAsDead)
			}

			old.press(tt.label, "payload", "{}", "confirm", "1").says(http.StatusConflict)
			current := tt.open(b, ben).says(http.StatusOK, "is sent again with a new key", "it acts twice")
			current.press(tt.label, "payload", "{}").says(http.StatusBadRequest, "twice")
			require.Zero(t, b.Count(t, `SELECT count(*) FROM inbox_messages`))

			current.press(tt.label, "payload", "{}", "confirm", "1").says(http.StatusOK)
			b.Await(t, 1, `SELECT count(*) FROM inbox_messages`)
		})
	}
}

// Ann's decision on a call commits just after the console has compared Ben's form for a reopening. The comparison
// under the letter's lock still refuses that form.
func TestResend_DecisionOvertakesAReopening(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.LoseAnswer(t, 1)
	form := b.visit(t, "ben").get("message?letter=1").press("Discard")

	b.Overtake(t, `UPDATE calls SET state = 5, resolved_by = 'ann'; SELECT FROM dead_letters FOR SHARE`, func() {
		form.press("Reopen").says(http.StatusConflict)
	})

	require.Zero(t, b.Count(t, `SELECT count(*) FROM inbox_messages`))
}

// A message has two unknown calls, and an operator has allowed a retry of one. Resolving the other replays the
// message, so that form warns of the first.
func TestResend_ReplayAfterAnotherCall(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.LoseAnswer(t, 1)
	ann := b.visit(t, "ann")
	old := ann.call("evt-1")
	b.Exec(t, `INSERT INTO calls (consumer_id, message_id, step, idempotency_key, state, sent_first_at, resolved_by)
		SELECT consumer_id, message_id, 'charge', 'key', 5, now(), 'ben' FROM calls`)

	old.press("Resolve", "found", "done").says(http.StatusConflict)
	current := ann.call("evt-1").says(http.StatusOK, `The call "charge" is sent again`)
	current.press("Resolve", "found", "done").says(http.StatusBadRequest, "needs a confirmation")
	current.press("Resolve", "found", "done", "confirm", "1").says(http.StatusOK)
}

// A replay of many letters is stopped, and an operator then allows a retry of one of their calls.
// Continuing the job would send that request, so it needs a confirmation.
func TestResend_ContinueAJob(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	for n := 1; n <= 12; n++ {
		b.LoseAnswer(t, n)
	}
	job := b.causeOfFirstLetter(b.visit(t, "ann")).press("Replay all", "rate", "1").press("Stop").await("Continue")
	b.Exec(t, `UPDATE calls SET state = 5, resolved_by = 'ben' WHERE message_text = 'evt-12'`)

	job.press("Continue").says(http.StatusConflict, "may act twice")
	job.await("may act twice").press("Continue").says(http.StatusBadRequest, "needs a confirmation")
	job.await("may act twice").press("Continue", "confirm", "1").says(http.StatusOK)
}

// A proxy has answered a call, and the handler fails on that response. Ann reads and rejects it, and can then
// have the call made.
func TestCallPage_RejectsAResponse(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.FailAfterCall(t, 1)
	b.Exec(t, `UPDATE calls SET result = '<html>gateway', deadline = now()`)
	call := b.visit(t, "ann").get("message?q=evt-1").follow("create-invoice").
		says(http.StatusOK, "no carrier for order-1", "first show it").omits("gateway")
	shown := call.press("Show the stored response").says(http.StatusOK, "<html>gateway")
	require.EqualValues(t, 1, b.Count(t, `SELECT count(*) FROM decisions WHERE action = 'look'`))

	decider := b.visit(t, "decider")
	action, values := shown.form("Reject the response", "confirm", "1")
	_, own := decider.get("message?letter=1").form("Replay")
	values.Set("token", own.Get("token"))
	decider.do(http.MethodPost, strings.Replace(action, "/ann/", "/decider/", 1), values).says(http.StatusBadRequest, "requires permission to see payloads")
	shown.press("Reject the response").says(http.StatusBadRequest, "needs a confirmation")
	unknown := shown.press("Reject the response", "confirm", "1").says(http.StatusOK, "has an unknown outcome", "did not come from the provider")

	unknown.says(http.StatusOK, "rejected response again")
	b.replayAs(t, handler.Dead) // the provider has no keys, so a replay alone sends nothing
	unknown.press("Resolve", "found", "not-done", "confirm", "1").says(http.StatusOK)
	require.EqualValues(t, 1, b.Count(t, `SELECT count(*) FROM calls WHERE result = '<html>gateway'`))
	b.Fixed.Store(true)
	b.Work(t)

	b.Await(t, 1, `SELECT count(*) FROM effects`)
	require.EqualValues(t, 1, b.Count(t, `SELECT count(*) FROM calls WHERE result = 'created' AND attempts = 2`))
}

// A call succeeds, and its message is discarded and reopened much later. The history dated the call at the
// reopening, and credited it to the operator who had only taken it off the list.
func TestHistory_DatesACallAtItsResponse(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.FailAfterCall(t, 1)
	b.Exec(t, `UPDATE calls SET created_at = '2020-01-01Z', updated_at = '2020-01-01Z'`)
	ann := b.visit(t, "ann")

	ann.get("message?letter=1").press("Discard").press("Reopen").press("Discard")
	ann.call("evt-1").press("Resolve")
	shown := ann.get("message?letter=1").press("Reopen").says(http.StatusOK, "create-invoice is done").omits("as an operator decided")

	require.Regexp(t, `create-invoice is done.*gave up on.*reopened`, textOf(shown.html))
}
