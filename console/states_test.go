package console_test

import (
	"net/http"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
)

// These record a process of "shipping" that runs, and one that has stopped an hour ago.
const (
	runningProcess = `INSERT INTO activity_processes (id, consumer_id, name, started_at, seen_at)
		VALUES (gen_random_uuid(), consumer_id('shipping'), 'host/1', now() - interval '3 h', now() + interval '1 h');`
	stoppedProcess = runningProcess + `UPDATE activity_processes SET seen_at = now() - interval '1 h', stopped_at = now() - interval '1 h';`
)

func setupWith(t *testing.T, sql string) *testBundle {
	t.Helper()
	b := setup(t)
	b.Exec(t, `INSERT INTO consumers (id, name) VALUES (consumer_id('shipping'), 'shipping') ON CONFLICT DO NOTHING;`+sql)
	return b
}

// An event waits behind an earlier one of its aggregate, so starting a relay would not help. Its page leads to
// that event.
func TestEvent_BehindAnother(t *testing.T) {
	t.Parallel()

	b := setup(t)
	first := b.Quarantine(t, "order-1", "too large")
	var second string
	require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT id::text FROM outbox WHERE quarantined_at IS NULL`).Scan(&second))
	ann := b.visit(t, "ann")

	ann.get("event?id="+second).omits("waiting for a relay").follow("earlier event").says(http.StatusOK, "is in quarantine", first)
	ann.get("outbox").omits("waiting for a relay")

	b.Exec(t, `UPDATE outbox SET quarantined_at = NULL, next_attempt_at = now() + interval '1 h' WHERE id = $1`, first)
	ann.get("event?id="+second).omits("waiting for a relay").follow("earlier event").says(http.StatusOK, "is waiting for a retry")
	ann.get("outbox").omits("waiting for a relay")

	b.Exec(t, `UPDATE outbox SET discarded_at = now() WHERE id = $1`, first)
	ann.get("event?id="+second).says(http.StatusOK, "is waiting for a relay")
}

// Webhooks are stored after their consumer has stopped. The overview shows today's count of them, and says that
// they still need action after the consumer is retired.
func TestOverview_StoredAfterTheStop(t *testing.T) {
	t.Parallel()

	b := setupWith(t, stoppedProcess+`INSERT INTO inbox_messages (consumer_id, message_id, ready_at)
		SELECT consumer_id('shipping'), gen_random_uuid(), now() - interval '30 min' FROM generate_series(1, 7)`)

	p := b.visit(t, "ann").get("").says(http.StatusOK, "7 stored now", "they are reported as an issue").omits("clears the warning")

	p.press("Retire “shipping”").says(http.StatusOK, "is retired, but still has")
}

// A consumer has not counted its broker since its pause began. Its backlog is unknown, and it handles nothing.
func TestOverview_PausedWithoutACount(t *testing.T) {
	t.Parallel()

	ann := setupWith(t, runningProcess+`UPDATE consumers SET paused_at = now()`).visit(t, "ann")

	ann.get("consumer?name=shipping").says(http.StatusOK, "Waiting: unknown")
	ann.get("").says(http.StatusOK, "No consumer is handling messages").omits("1 consumer is handling")
}

// No page promises a timer or a run of the schedule while their consumer handles nothing.
func TestTimers_NameAHaltedConsumer(t *testing.T) {
	t.Parallel()

	for halt, change := range map[string]string{
		"paused by an operator": runningProcess + `UPDATE consumers SET paused_at = now()`,
		"not running":           stoppedProcess,
		"retired":               stoppedProcess + `UPDATE consumers SET retired_at = now()`,
	} {
		t.Run(halt, func(t *testing.T) {
			t.Parallel()

			b := setupWith(t, change)
			b.setTimers(t, inbox.Timer{Name: "semel.schedule", After: time.Hour})
			ann := b.visit(t, "ann")

			want := "“shipping” is " + halt + ". Its messages wait"
			ann.get("timers").says(http.StatusOK, want).follow("semel.schedule").says(http.StatusOK, want)
			ann.get("consumer?name=shipping").says(http.StatusOK, "does not start while the consumer is "+halt)
		})
	}
}

// A job has stopped by itself, perhaps after its operator has left. The overview shows it until a later
// decision has left it nothing to do.
func TestOverview_StoppedJob(t *testing.T) {
	t.Parallel()

	b := setupWith(t, `
		INSERT INTO dead_letters (consumer_id, message_id, reason, payload)
		SELECT consumer_id('shipping'), gen_random_uuid(), 'exhausted', 'x' FROM generate_series(1, 3)`)
	jobs := dlqjobs.New(b.Schema)
	all, err := jobs.Select(t.Context(), b.Pool, dlq.Filter{Consumer: "shipping"})
	require.NoError(t, err)
	_, err = jobs.Start(t.Context(), b.Pool, all, dlqjobs.Config{Action: dlqjobs.Replay, By: "ben"})
	require.NoError(t, err)
	b.Exec(t, `UPDATE dead_letter_jobs SET state = 'stopped', cause = 'die_again', ended_at = now()`)
	ann := b.visit(t, "ann")

	ann.get("").says(http.StatusOK, "Stopped after 0 of 3 messages")

	b.Exec(t, `DELETE FROM dead_letters`)
	ann.get("").omits("Stopped after")
}

// No table has the past sizes of an account's backlog, and those of the whole consumer would mislead.
func TestOverview_AccountHasNoChart(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.hold(t, 3, "acct_7")

	p := b.visit(t, "ann").get("").says(http.StatusOK, "acct_7")

	require.NotContains(t, heldSection.FindString(p.html), `class="chart"`)
	require.Contains(t, heldSection.FindString(p.html), "acct_7")
}

var heldSection = regexp.MustCompile(`(?s)<ol class="causes.*?</ol>`)

// No message has succeeded since the minute before last. No alert is due yet, but the headline is not calm.
func TestOverview_AllFail(t *testing.T) {
	t.Parallel()

	b := setupWith(t, runningProcess+`INSERT INTO activity_figures (consumer_id, minute, failed)
		SELECT consumer_id('shipping'), date_trunc('minute', now()) - n * interval '1 min', 30 FROM generate_series(1, 2) AS n;
		INSERT INTO activity_figures (consumer_id, minute) VALUES (consumer_id('shipping'), date_trunc('minute', now()))`)

	p := b.visit(t, "ann").get("").omits(calm, "some messages failing")

	require.Equal(t, "All messages of “shipping” are failing", textOf(heading.FindString(p.html)))
}
