package console_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/scenes"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestLetter_Decisions(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.KillOrders(t, 1, 1)
	ann, ben := b.visit(t, "ann").get("message?letter=1"), b.visit(t, "ben").get("message?letter=1")

	replayed := ann.press("Replay 1").says(http.StatusOK, "ann replayed it")
	ben.press("Discard 1").says(http.StatusConflict, "ann decided first", "ann replayed the message at")

	b.Work(t)
	dead := replayed.await("“shipping” has given up")
	ben.press("Replay 1").says(http.StatusConflict, "ann decided first")

	b.Fixed.Store(true)
	handled := dead.await("Replay 1 message").press("Discard 1").says(http.StatusOK, "ann discarded it").press("Reopen 1").await("It was handled")
	require.NotContains(t, handled.html, "corrected payload")
	require.EqualValues(t, 1, b.Count(t, `SELECT count(*) FROM effects`))
	require.EqualValues(t, 3, b.Count(t, `SELECT count(*) FROM decisions WHERE decided_by = 'ann'`))
}

func TestLetter_Advice(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		reason string
		want   []string
	}{
		{reason: "mismatch", want: []string{"If the first is right, discard.", "The first content stays in effect."}},
		{reason: "permanent", want: []string{"error without automatic retry", "will not happen"}},
	}
	for _, tt := range tests {
		t.Run(tt.reason, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.KillOrders(t, 1, 1)
			b.Exec(t, `UPDATE dead_letters SET reason = $1`, tt.reason)
			ann := b.visit(t, "ann")

			ann.cause().says(http.StatusOK, tt.want...)
			ann.get("message?letter=1").says(http.StatusOK, tt.want...)
		})
	}
}

func TestEvent_Decisions(t *testing.T) {
	t.Parallel()

	b := setup(t)
	retried, discarded := b.Quarantine(t, "order-1", "too large"), b.Quarantine(t, "order-2", "too large")
	ann := b.visit(t, "ann").get("outbox").says(http.StatusOK, "given up on 2 events")
	ben := b.visit(t, "ben").get("outbox").follow("order-1").says(http.StatusOK, "is in quarantine", "1 event is waiting behind it")

	next := ann.follow("order-1").press("Retry 1 event").says(http.StatusOK, "ann retried the event", "is waiting for a retry")
	ben.press("Discard 1 event").says(http.StatusConflict, "ann decided first").follow("current state").says(http.StatusOK, "is waiting for a retry")
	next.follow("Back to the outbox").follow("order-2").press("Discard 1 event").says(http.StatusOK, "ann discarded the event").
		follow(discarded).says(http.StatusOK, "was discarded")

	const decided = `SELECT count(*) FROM events JOIN decisions ON event_id = events.id WHERE event_id = $1 AND state = $2 AND decided_by = 'ann'`
	require.EqualValues(t, 1, b.Count(t, decided, retried, "waiting"))
	require.EqualValues(t, 1, b.Count(t, decided, discarded, "discarded"))
}

func TestCall_Decisions(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		found, result, wantResult string
		wantGeneration            int
	}{
		{found: "done", result: "R-1", wantResult: "R-1", wantGeneration: 1},
		{found: "not-done", wantResult: "created", wantGeneration: 2},
		{found: "retry", wantResult: "created", wantGeneration: 1},
	}
	for _, tt := range tests {
		t.Run(tt.found, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.LoseAnswer(t, 1)
			b.visit(t, "ann").get("message?letter=1").says(http.StatusOK, "Resolve the outcome under Calls.")
			b.Fixed.Store(true)
			b.Work(t)
			ann, ben := b.visit(t, "ann").get("").follow("1 call with an unknown outcome").follow("evt-1"), b.visit(t, "ben").call("evt-1")

			ann.says(http.StatusOK, "without a command").press("Resolve").says(http.StatusBadRequest, "Choose one")
			refused := ann.press("Resolve", "found", "retry", "result", "R-1").says(http.StatusBadRequest, "You pasted a response")
			require.Equal(t, "R-1", textField.FindStringSubmatch(refused.html)[1])
			ann.press("Resolve", "found", tt.found, "result", tt.result, "confirm", "1").says(http.StatusOK, "ann resolved the call")
			ben.press("Resolve", "found", "not-done", "confirm", "1").says(http.StatusConflict, "ann decided first")

			b.Await(t, 1, `SELECT count(*) FROM effects`)
			require.EqualValues(t, tt.wantGeneration, b.Count(t, `SELECT generation FROM calls WHERE result = $1 AND resolved_by = 'ann'`, []byte(tt.wantResult)))
			require.EqualValues(t, 1, b.Count(t, `SELECT count(*) FROM decisions WHERE action = 'resolve_call' AND decided_by = 'ann'`))
		})
	}
}

// A message was dead because its call had an unknown outcome, and held up its key. Its history
// and the overview advised a replay, which fails until the call is resolved.
func TestCall_BeforeAReplay(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := scenes.NewInbox(t, b.DB, inbox.Config{Ordering: inbox.Strict}, func(*handler.Message) error {
		return handler.Permanent(handler.ErrCallUnknown)
	})
	msgs := scenes.Orders(2)
	msgs[1].Key = msgs[0].Key
	scenes.Deliver(t, in, msgs...)
	b.Await(t, 1, `SELECT count(parked_at) FROM inbox_messages`)
	b.Exec(t, `UPDATE inbox_messages SET parked_at = parked_at - interval '1 h';
		INSERT INTO calls (consumer_id, message_id, step, idempotency_key, state)
		SELECT consumer_id, message_id, 'charge', 'key-1', 4 FROM dead_letters`)
	ann := b.visit(t, "ann")

	ann.get("").says(http.StatusOK, "if its reason is call_unknown, first use semel calls resolve")
	ann.get("message?letter=1").says(http.StatusOK, "is waiting for an operator to resolve the call of")
}

// A newer version superseded a message whose call had no answer. The page said that no call needs a person.
func TestCall_OfASupersededMessage(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.LoseAnswer(t, 1)
	b.Exec(t, `DELETE FROM dead_letters; UPDATE calls SET state = 1; UPDATE processed_messages SET outcome = 2`)

	page := b.visit(t, "ann").get("").follow("1 call with an unknown outcome").follow("evt-1").says(http.StatusOK, "does not run now")

	page.press("Resolve", "found", "done").says(http.StatusOK, "ann resolved the call").follow("Back to the calls").says(http.StatusOK, "No call has an unknown outcome")
}

// An answer about the first request says nothing about a second one.
func TestCall_NewRequestNeedsNewAnswer(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.LoseAnswer(t, 1)
	b.Work(t)
	ben := b.visit(t, "ben").call("evt-1")
	b.visit(t, "ann").call("evt-1").press("Resolve", "found", "not-done", "confirm", "1").says(http.StatusOK)
	b.Await(t, 2, `SELECT attempts FROM calls WHERE state = 4`)
	b.Exec(t, `UPDATE calls SET deadline = now()`)

	ben.press("Resolve", "found", "not-done", "confirm", "1").says(http.StatusConflict)
	ben.press("Resolve", "found", "not-done", "result", "R-1").says(http.StatusConflict, "R-1")

	require.EqualValues(t, 4, b.Count(t, `SELECT state FROM calls`))
}

// The page called pending events "Waiting", and waiting ones "Retrying".
func TestStates_NamedAsInCommands(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.Quarantine(t, "order-1", "too large")
	ann := b.visit(t, "ann")

	ann.get("outbox").says(http.StatusOK, "PendingWaitingQuarantined", "order101")
	ann.get("dead").says(http.StatusOK, "OpenReplayingResolvedDiscarded")
}
