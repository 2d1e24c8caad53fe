package console_test

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/callstore"
)

// The page called a message handled although its timer was dead.
func TestMessage_Timer(t *testing.T) {
	t.Parallel()

	b := setup(t)
	orders, err := inbox.New(b.Pool, "orders", func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
		return inbox.NewTimers(b.Schema, "shipping").Set(ctx, tx, inbox.Timer{Name: "renew:7", Key: []byte("cus_7"), Type: "renew", After: time.Hour})
	}, inbox.Config{Schema: b.Schema, Workers: 2, Activity: inbox.ActivityOff})
	require.NoError(t, err)
	_, err = orders.Process(t.Context(), &handler.Message{ID: "evt_1", CorrelationID: "req-1"})
	require.NoError(t, err)
	ann := b.visit(t, "ann")

	ann.get("message?q=renew:7").says(http.StatusOK, "renew is scheduled", "Id renew:7#", "key cus_7, a timer of evt_1").
		follow("evt_1").says(http.StatusOK, "evt_1: “shipping” is waiting")

	b.Exec(t, `UPDATE timers SET due_at = now()`)
	b.Work(t)
	b.Await(t, 1, `SELECT count(*) FROM dead_letters`)
	ann.get("message?q=evt_1").says(http.StatusOK, "evt_1: “shipping” has given up", "Replay 1 message")
	ann.get("dead").says(http.StatusOK, "cus_7 renew:7")

	b.Exec(t, `
		INSERT INTO inbox_messages (consumer_id, message_id, message_text, key, ready_at, attempts, errors, first_failed_at, last_failed_at)
		VALUES (consumer_id('orders'), gen_random_uuid(), 'renew:8#0123456789abcdef', 'cus_8', now() + interval '1 h', 1, '{declined}', now(), now())`)
	ann.get("waiting").says(http.StatusOK, "cus_8 renew:8")
}

// A charge that had failed, or was never sent, was drawn as done.
func TestMessage_StateOfACall(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.LoseAnswer(t, 1)
	for state, want := range map[callstore.State][2]string{
		callstore.Done: {"", "is done"}, callstore.Failed: {"bad", "has failed"}, callstore.Unknown: {"now", "has an unknown outcome"},
		callstore.Started: {"wait", "has no result yet"}, callstore.Ready: {"wait", "has not been sent"},
	} {
		b.Exec(t, `UPDATE calls SET state = $1`, int(state))

		require.Regexp(t, `<li class="`+want[0]+`">.*the call <a href="call\?[^"]*"><bdi>[^<]*</bdi></a> `+want[1], b.visit(t, "ann").get("message?q=order-1").html)
	}
}

// A charge that succeeded in a retry was drawn as done before its failures.
func TestMessage_CallThatSucceedsLater(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.LoseAnswer(t, 1)
	b.Exec(t, `UPDATE calls SET state = $1, attempts = 2, updated_at = now()`, int(callstore.Done))

	p := b.visit(t, "ann").get("message?q=order-1")

	require.Regexp(t, "began the call create-invoice.*gave up on.*the call create-invoice is done", textOf(p.html))
}

// A call succeeds, and its message is discarded. The history says so at the time of the call, and does
// not call the outcome unknown.
func TestMessage_CallOfADiscardedMessage(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.FailAfterCall(t, 1)

	p := b.visit(t, "ann").get("message?letter=1").press("Discard").omits("unknown outcome")

	require.Regexp(t, "the call create-invoice was done, but its message ended.*gave up on", textOf(p.html))
}
