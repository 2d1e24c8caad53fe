package console_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/console"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/producers"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit/consoletest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// omits requires that the page has none of the texts.
func (p *page) omits(texts ...string) *page {
	p.t.Helper()
	for _, unwanted := range texts {
		require.NotContains(p.t, textOf(p.html), unwanted)
	}
	return p
}

// insertLetters writes n open dead letters of one cause.
func (b *testBundle) insertLetters(t *testing.T, n int) {
	t.Helper()
	require.NoError(t, b.Inbox.Ready(t.Context()))
	b.Exec(t, `INSERT INTO dead_letters (consumer_id, message_id, message_text, reason, errors, payload)
		SELECT consumer_id('shipping'), message_id('m' || n), 'm' || n, 'exhausted', '{no carrier for }', '' FROM generate_series(1, $1::int) AS n`, n)
}

// The replay of a mismatch always succeeds, and gives its id a second effect. So a successful try is no
// reason to replay the rest.
func TestJob_TryOfMismatchesAdvisesNothing(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.Fixed.Store(true)
	for n := range 12 {
		first, second := consoletest.Order(n), consoletest.Order(n)
		second.Payload = []byte("other")
		for _, msg := range []*handler.Message{first, second} {
			_, err := b.Inbox.Process(t.Context(), msg)
			require.NoError(t, err)
		}
	}
	b.Work(t)
	cause := b.visit(t, "ann").cause()

	cause.press("Replay 5").says(http.StatusBadRequest, "needs a confirmation")
	tried := cause.press("Replay 5", "confirm", "1").await("5 of 5 were handled")

	tried.omits("fixed", "Replay the other").says(http.StatusOK, "A replay may repeat an effect")
	require.NotContains(t, cause.html+tried.html, `<button class="main"`)
}

// Discarding a group of timers can end their series, as discarding one of them can.
func TestCause_DiscardWarnsOfTimers(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.insertLetters(t, 10_001)
	ann := b.visit(t, "ann")
	ann.cause().omits("its series ends")

	b.Exec(t, `UPDATE dead_letters SET origin_transport = $1, message_text = 'renew#0123456789abcdef' WHERE id = 500`, producers.Timer)

	ann.cause().says(http.StatusOK, "its series ends", "Only the oldest 10,000").
		press("Replay all").says(http.StatusBadRequest, "needs a confirmation")
}

// A replay begins while its consumer is paused or stopped, and the cause is not fixed. The job can be stopped
// meanwhile, and stops by itself once the consumer is back and ten messages have failed.
func TestJob_ConsumerIsAway(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, paused := range []bool{true, false} {
		b := setup(t)
		b.insertLetters(t, 300)
		consumers := inboxstore.New(b.Schema)
		if paused {
			_, err := consumers.Pause(t.Context(), b.Pool, "shipping", "ben", "")
			require.NoError(t, err)
		}

		job := b.visit(t, "ann").cause().press("Replay all", "rate", "1000").await("10 of 300 started")

		job.omits("left to queue").form("Stop")
		if paused {
			job.says(http.StatusOK, "“shipping” is paused by an operator")
			_, err := consumers.Resume(t.Context(), b.Pool, "shipping", "ben")
			require.NoError(t, err)
		}
		b.Work(t)
		job.await("Stopped after 10 of 300").says(http.StatusOK, "10 failed again", "0 waiting")
	}
}

// A job outlives the purge of its letters.
func TestJob_PurgedLetters(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.insertLetters(t, 2)
	job := b.visit(t, "ann").cause().press("Replay all").await("2 queued")

	b.Exec(t, `DELETE FROM inbox_messages; DELETE FROM dead_letters`)

	job.await("2 purged")
}

func TestJob_SaysWhereItsLettersAre(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	t.Run("DiscardedWhileWaiting", func(t *testing.T) {
		t.Parallel()

		b := setup(t)
		b.KillOrders(t, 1, 8)
		job := b.visit(t, "ann").cause().press("Replay 5")
		for id := range int64(5) {
			require.NoError(t, inboxstore.New(b.Schema).Discard(t.Context(), b.Pool, id+1, "ben"))
		}

		job.await("0 waiting").omits("5 of 5 were handled", "Replay the other").says(http.StatusOK, "0 of 5 were handled", "5 discarded")
	})

	t.Run("ChosenByAFilter", func(t *testing.T) {
		t.Parallel()

		b := setup(t)
		b.insertLetters(t, 75)
		b.Fixed.Store(true)
		b.Work(t)
		jobs := dlqjobs.New(b.Schema)
		sel, err := jobs.Select(t.Context(), b.Pool, dlq.Filter{Consumer: "shipping", Limit: 5})
		require.NoError(t, err)
		job, err := jobs.Start(t.Context(), b.Pool, sel, dlqjobs.Config{Action: dlqjobs.Replay})
		require.NoError(t, err)
		_, err = jobs.Drive(t.Context(), b.Pool, job.ID, nil)
		require.NoError(t, err)

		b.visit(t, "ann").get("job?id=1").await("5 of 5 were handled").omits("any more").says(http.StatusOK, "5 resolved")
	})

	t.Run("NewError", func(t *testing.T) {
		t.Parallel()

		b := setup(t)
		b.KillOrders(t, 1, 8)
		b.Exec(t, `UPDATE dead_letters SET errors = '{the old error}'`)
		b.Work(t)
		job := b.visit(t, "ann").cause().press("Replay 5").await("5 of 5 failed again")

		job.await("5 dead").says(http.StatusOK, "no carrier for").omits("the old error").follow("5 dead").says(http.StatusOK, "5 messages have been dead-lettered")
	})
}

// Ann starts a replay, and others stop it, continue it, and take it over after a crash. The job stays Ann's,
// and each letter is recorded for the operator who had last continued it.
func TestJob_RecordsWhoDidWhat(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.insertLetters(t, 60)
	b.Fixed.Store(true)
	_, replica := serve(t, b.Pool, console.Config{Schema: b.Schema, Authorize: consoletest.Authorize})
	b.visit(t, "ann").cause().press("Replay all", "rate", "1")
	b.visit(t, "bob").get("job?id=1").press("Stop").press("Continue").says(http.StatusOK, "ann started it", "bob stopped the job", "bob continued the job")
	b.handler.Close()
	left := b.Count(t, openLetters)
	b.Exec(t, `UPDATE dead_letter_jobs SET created_at = now() - interval '1 h', driven_at = now() - interval '1 h', rate = 1000`)
	b.Work(t)
	cat := visit(t, replica+"/cat/")

	cat.get("job?id=1").press("Continue").await("60 of 60 were handled").says(http.StatusOK, "ann started it", "cat continued the job")

	require.Equal(t, left, b.Count(t, `SELECT count(*) FROM decisions WHERE action = 'replay' AND decided_by = 'cat'`))
	cat.get("decisions?consumer=shipping").says(http.StatusOK, "bobstopped the job", "bobcontinued the job", "catcontinued the job")
}

// Other decisions have closed most letters of a stopped job. Continue offers only those that are still open.
func TestJob_ContinueCountsOpenLetters(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.insertLetters(t, 70)
	ann := b.visit(t, "ann")
	ann.cause().press("Replay all", "rate", "1").press("Stop")

	b.Exec(t, `UPDATE dead_letters SET state = 'resolved', resolved_at = now() WHERE id <= 67`)
	ann.get("job?id=1").says(http.StatusOK, "Continue with 3 messages")

	b.Exec(t, `UPDATE dead_letters SET state = 'resolved', resolved_at = now()`)
	ann.get("job?id=1").omits("Continue")
}

func TestCause_PartlyAssigned(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.insertLetters(t, 45)
	b.Exec(t, `UPDATE dead_letters SET owner = 'ann' WHERE id <= 9`)
	ben := b.visit(t, "ben")

	ben.get("").says(http.StatusOK, "9 of 45 assigned to ann")
	ben.cause().says(http.StatusOK, "9 of 45 assigned to ann")
}

func TestDiscard_Note(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.KillOrders(t, 1, 4)
	ann, long := b.visit(t, "ann"), strings.Repeat("é", 1000)
	letter, stale := ann.get("message?letter=1"), b.visit(t, "ben").get("message?letter=1")

	letter.press("Discard 1", "why", long+"x").says(http.StatusBadRequest, "at most 1,000 characters")
	b.visit(t, "viewer").get("message?letter=1").press("Discard 1", "why", "viewer's").says(http.StatusForbidden)
	one := letter.press("Discard 1", "why", markup).says(http.StatusOK, markup)
	stale.press("Discard 1", "why", "too late").says(http.StatusConflict, "ann decided first")
	ann.cause().press("Discard 3", "confirm", "3", "why", "a\x00").says(http.StatusBadRequest)
	ann.cause().press("Discard 3", "confirm", "3", "why", long).await("3 messages discarded").says(http.StatusOK, long)

	ann.get("message?q=evt-3").says(http.StatusOK, long)
	ann.get("message?q=evt-1").says(http.StatusOK, markup).omits(long)
	all := ann.get("decisions").says(http.StatusOK, markup, long).omits("too late", "viewer's")
	require.NotContains(t, one.html+all.html, "<img")
}

// One action on 3,000 messages takes one row, so that an earlier decision stays on the first page.
func TestDecisions_OneRowForOneAction(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	require.NoError(t, b.Inbox.Ready(t.Context()))
	b.Exec(t, `INSERT INTO consumers (id, name) VALUES (consumer_id('mail'), 'mail');
		INSERT INTO inbox_messages (consumer_id, message_id, ready_at, attempts, errors, last_failed_at)
		SELECT consumer_id('shipping'), gen_random_uuid(), now() + interval '1 h', 1, '{busy}', now() FROM generate_series(1, 3000)`)
	ann := b.visit(t, "ann")
	ann.get("pause?consumer=mail").press("Pause", "why", "earlier")
	ann.get("waiting").press("Run 3,000 now")
	b.Await(t, 3001, `SELECT count(*) FROM decisions`)

	all := ann.get("decisions").says(http.StatusOK, "earlier", "3,000 messages")

	require.Equal(t, 2, strings.Count(all.html, `<td class="when">`))
	require.Equal(t, 50, strings.Count(all.follow("List them").follow("Older decisions").html, `<td class="when">`))
	ann.get("decisions?consumer=mail").says(http.StatusOK, "earlier").omits("3,000")
	ann.get("decisions?consumer=shipping").says(http.StatusOK, "3,000").omits("earlier")
}

// The form and the job's page state how many replays can still run after the job has stopped.
func TestJob_StatesItsBound(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.insertLetters(t, 400)

	cause := b.visit(t, "ann").cause().says(http.StatusOK, "It stops once 10 have failed again", "100 messages at the default speed")

	cause.press("Replay all", "rate", "200").says(http.StatusOK, "At most 400 queued messages")
}

// The database ends the job's connection once, in the middle of a replay. The job continues by itself.
func TestJob_OutlastsItsConnection(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.insertLetters(t, 60)
	b.Fixed.Store(true)
	b.Work(t)
	b.Exec(t, `CREATE SEQUENCE drops;
		CREATE FUNCTION drop_once() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS
			'BEGIN IF nextval(''drops'') = 1 THEN PERFORM pg_terminate_backend(pg_backend_pid()); END IF; RETURN NEW; END';
		CREATE TRIGGER drop_once BEFORE UPDATE ON dead_letter_jobs FOR EACH ROW WHEN (NEW.started > 20) EXECUTE FUNCTION drop_once()`)

	b.visit(t, "ann").cause().press("Replay all").await("60 of 60 were handled")

	require.EqualValues(t, 60, b.Count(t, `SELECT count(*) FROM decisions WHERE action = 'replay'`))
}

// An error that no retry can fix interrupts a job. Its page shows that error, and the overview agrees.
func TestJob_SaysWhyItWasInterrupted(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.insertLetters(t, 2)
	b.Exec(t, `ALTER TABLE dead_letter_jobs ADD CONSTRAINT frozen_for_audit CHECK (started = 0)`)
	ann := b.visit(t, "ann")

	ann.cause().press("Replay all").await("frozen_for_audit").omits("has ended")

	b.Exec(t, `UPDATE dead_letter_jobs SET created_at = now() + interval '1 hour'`) // so that the job never counts as silent
	ann.get("").await("Interrupted: 0 of 2")
}
