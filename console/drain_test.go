package console_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/console"
	"github.com/semel-go/semel/internal/testkit/consoletest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// dropper drops the garbage of a ledger, by a discard or a removal.
type dropper struct {
	*consoletest.Ledger
	url, button, did string
}

func eachDropper(t *testing.T, test func(t *testing.T, d dropper)) {
	t.Helper()
	services.Slow(t)
	for _, d := range []dropper{{button: "Discard", did: "discarded"}, {button: "Remove", did: "removed"}} {
		t.Run(d.button, func(t *testing.T) {
			t.Parallel()
			d.Ledger = consoletest.NewLedger(t, d.button == "Remove")
			_, d.url = serve(t, d.NewPool(t, 4), console.Config{Schema: d.Schema, Authorize: consoletest.Authorize})
			test(t, d)
		})
	}
}

// offer opens the page with the form for the garbage.
func (d dropper) offer(t *testing.T, operator string) *page {
	t.Helper()
	v := visit(t, d.url+"/"+operator+"/")
	if d.button == "Remove" {
		return v.get("waiting").follow("remove the messages of this cause")
	}
	return v.get("").follow("Key “a” of").follow("decide once for the whole cause")
}

// One in a hundred messages of a busy key is garbage, and more keep arriving. The page counts the messages
// behind the first, and one decision drops all the garbage that was stored before it.
func TestDrain_BusyKey(t *testing.T) {
	t.Parallel()

	services.EachBatchSize(t, func(t *testing.T, maxBatch int) {
		eachDropper(t, func(t *testing.T, d dropper) {
			d.Config.MaxBatch = maxBatch
			verify := d.BusyKey(t)

			offer := d.offer(t, "ann").says(http.StatusOK, "399 messages are waiting behind them")
			offer.press(d.button, "confirm", "399", "drain", "1").says(http.StatusBadRequest, "type 1")
			d.offer(t, "viewer").press(d.button, "confirm", "1", "drain", "1").says(http.StatusForbidden)
			offer.press(d.button, "confirm", "1", "drain", "1").await("4 messages " + d.did + " in all")
			verify()
			offer.press(d.button, "confirm", "1", "drain", "1").says(http.StatusConflict, "ann decided first")

			// Without the request, a decision drops only the later garbage, which now blocks the key.
			d.Add(t, "a", 9000, consoletest.Garbage) // it waits behind that
			d.offer(t, "ann").press(d.button, "confirm", "1").await("Any messages behind them continue")
			d.AwaitFailed(t, 1)
			require.Len(t, d.Dropped(t), 5)
		})
	})
}

// A message behind the garbage dies of another cause. The job's page leads to that letter. After its discard,
// the job continues.
func TestDrain_ShowsAnotherCause(t *testing.T) {
	t.Parallel()

	eachDropper(t, func(t *testing.T, d dropper) {
		d.Add(t, "a", 0, consoletest.Garbage, consoletest.Refused, consoletest.Garbage)
		d.Replica(t)
		d.AwaitFailed(t, 1)

		job := d.offer(t, "ann").press(d.button, "confirm", "1", "drain", "1").await("Stopped: 1 message "+d.did).
			says(http.StatusOK, "blocked by another cause", "2 messages are still waiting", "the account is closed")
		job.follow("a dead letter").press("Discard")
		job.press("Continue").await("2 messages " + d.did + " in all")
	})
}

func serveLedger(t *testing.T, l *consoletest.Ledger) *visitor {
	t.Helper()
	services.Slow(t)
	_, url := serve(t, l.NewPool(t, 4), console.Config{Schema: l.Schema, Authorize: consoletest.Authorize})
	return visit(t, url+"/ann/")
}

// While the form is open, an older message starts to fail with the same cause, and a previewed one fails with
// it again. The removal takes exactly the previewed messages.
func TestRemove_OnlyThePreviewedMessages(t *testing.T) {
	t.Parallel()

	l := consoletest.NewLedger(t, true)
	ann := serveLedger(t, l)
	l.Add(t, "a", 0, consoletest.Deferred)
	l.Add(t, "b", 0, consoletest.Garbage)
	l.Add(t, "c", 0, consoletest.Garbage)
	l.Replica(t)
	l.AwaitFailed(t, 3)
	form := ann.get("waiting").follow("remove the messages").says(http.StatusOK, "Remove 2 messages")
	l.Exec(t, `UPDATE inbox_messages SET errors = ARRAY['entry ' || message_text || ' has no amount'], last_failed_at = clock_timestamp()`)

	form.press("Remove", "confirm", "2").await("2 messages removed")

	require.Equal(t, []string{"b-0", "c-0"}, l.Dropped(t))
}

// An operator filters the waiting messages by an error text, and follows the link to remove them. The filter also
// holds for the messages behind them.
func TestRemove_KeepsTheSearch(t *testing.T) {
	t.Parallel()

	l := consoletest.NewLedger(t, true)
	ann := serveLedger(t, l)
	l.Add(t, "a", 10, consoletest.Garbage, consoletest.Garbage)
	l.Add(t, "a", 20, consoletest.Garbage)
	l.Add(t, "b", 10, consoletest.Garbage)
	l.Replica(t)
	l.AwaitFailed(t, 2)

	ann.get("waiting?search=A-1").follow("remove the messages").says(http.StatusOK, "Remove 1 message", "with the text “A-1”").
		press("Remove", "confirm", "1", "drain", "1").await("Stopped: 2 messages removed")

	require.Equal(t, []string{"a-10", "a-11"}, l.Dropped(t))
}

// The dead letter has used all its attempts, so the garbage behind it waits for retries. The form says so
// beforehand, and the result leads to the removal of that garbage.
func TestDrain_ExhaustedCause(t *testing.T) {
	t.Parallel()

	l := consoletest.NewLedger(t, true)
	ann := serveLedger(t, l)
	l.Exhaust(t, consoletest.Garbage, consoletest.Garbage, consoletest.Garbage, "ok")

	job := ann.get("").follow("Key “a” of").follow("decide once").says(http.StatusOK, "first waits for its retries").
		press("Discard", "confirm", "1", "drain", "1").await("has failed with the same error, but waits for a retry").omits("another cause")
	job.follow("Remove the waiting messages").press("Remove", "confirm", "1", "drain", "1").await("2 messages removed in all")

	require.Equal(t, []string{"a-3"}, l.Effects(t))
	job.await("have left the inbox since it stopped")
}

// Each message charges a card before it fails. The form and the job's page warn of that, and the result counts
// the charges of the messages that the drain has let run.
func TestDrain_CountsCalls(t *testing.T) {
	t.Parallel()

	eachDropper(t, func(t *testing.T, d dropper) {
		d.Charges = true
		d.Add(t, "a", 0, consoletest.Garbage, consoletest.Garbage, "ok", consoletest.Garbage, consoletest.Garbage)
		stop := d.Replica(t)
		d.AwaitFailed(t, 1)
		stop()
		d.Exec(t, `UPDATE activity_processes SET stopped_at = NULL, seen_at = now() + interval '1 hour'`) // the job keeps waiting
		const warning = "do run, and make their calls"

		job := d.offer(t, "ann").says(http.StatusOK, warning).press(d.button, "confirm", "1", "drain", "1").says(http.StatusOK, warning)
		d.Replica(t)

		job.await("4 messages "+d.did+" in all").says(http.StatusOK, "made 3 calls").omits(warning)
	})
}

// A drain stops because its consumer is paused. The page gives the current state of that consumer.
func TestDrain_ReasonFollowsTheConsumer(t *testing.T) {
	t.Parallel()

	eachDropper(t, func(t *testing.T, d dropper) {
		d.Add(t, "a", 0, consoletest.Garbage, "ok")
		stop := d.Replica(t)
		d.AwaitFailed(t, 1)
		stop()
		offer := d.offer(t, "ann")
		d.Exec(t, `UPDATE consumers SET paused_at = now()`)
		job := offer.press(d.button, "confirm", "1", "drain", "1").await("Resume it before you continue")

		d.Exec(t, `UPDATE consumers SET paused_at = NULL, resumed_at = now()`)
		job.await("Start one before you continue")
		d.Exec(t, `UPDATE activity_processes SET stopped_at = NULL, seen_at = now() + interval '1 hour'`)
		job.await("It is running now").omits("before you continue")
	})
}

// A drain is stopped before it has reached most of its dead letters. The page counts those too. Its link lists
// the letters of this job, on several pages, and no others.
func TestDrain_StoppedAmongItsLetters(t *testing.T) {
	t.Parallel()

	l := consoletest.NewLedger(t, false)
	ann := serveLedger(t, l)
	l.Add(t, "other", 0, consoletest.Refused)
	for n := range 60 {
		l.Add(t, fmt.Sprint("k", n), 0, consoletest.Garbage)
	}
	l.Add(t, "k0", 1, "ok", "ok", "ok")
	l.Replica(t)
	l.AwaitFailed(t, 61)
	ann.get("message?q=other").press("Discard")
	l.StoppedDiscard(t, true)

	job := ann.get("job?id=1").says(http.StatusOK, "63 messages are still waiting", "discards 60 more dead letters")
	list := job.press("Continue").await("60 messages discarded in all").follow("discarded messages")

	older := list.says(http.StatusOK, "Messages that job 1 has discarded").follow("Older messages")
	require.Equal(t, 50, strings.Count(list.html, "has no amount"))
	require.Equal(t, 10, strings.Count(older.html, "has no amount"))
	older.omits("the account is closed")
}
