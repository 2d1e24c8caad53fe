package main_test

import (
	"errors"
	"html"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/console"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/scenes"
	"github.com/semel-go/semel/internal/testkit/services"
)

// insertLetters returns a database in which "shipping" has n open dead letters with one reason.
func insertLetters(t *testing.T, n int, reason string) *pgtest.DB {
	t.Helper()
	db := pgtest.New(t)
	valueOf(t, db, `INSERT INTO consumers (id, name) VALUES (consumer_id('shipping'), 'shipping')`)
	_, err := db.Pool.Exec(t.Context(), `INSERT INTO dead_letters (consumer_id, message_id, message_text, reason, fingerprint)
		SELECT consumer_id('shipping'), message_id('m' || n), 'm' || n, $2, n FROM generate_series(1, $1::int) AS n`, n, reason)
	require.NoError(t, err)
	return db
}

// The replay of a mismatch gives its id a second effect. Each preview warns of that, and no hint advises it.
func TestDLQ_ReplayOfMismatchesWarns(t *testing.T) {
	t.Parallel()

	db := insertLetters(t, 2, "mismatch")

	for _, command := range []string{"dlq replay 1", "dlq replay -consumer shipping -try 1"} {
		require.Contains(t, transcript(t, db, command), "warning: A replay may repeat an effect", command)
	}
	require.NotContains(t, mustRun(t, db, "dlq", "groups"), "dlq replay")
}

// A replay that waits for a retry has failed again, in the counts as in the verdict below them.
func TestDLQ_CountsAgreeWithTheVerdict(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := insertLetters(t, 6, "exhausted")
	in := scenes.NewInbox(t, db, inbox.Config{}, func(*handler.Message) error { return errors.New("busy") })
	ended := make(chan error, 1)
	go func() { ended <- in.Work(t.Context()) }()
	t.Cleanup(func() { require.NoError(t, <-ended) })

	got := transcript(t, db, "dlq replay -consumer shipping -try 5 -yes")

	require.Contains(t, got, "5 of the 5 tried messages failed again")
	require.Contains(t, got, "0 handled, 5 failed again (5 to be retried), 0 waiting")
}

// Without a running consumer, a replay queues only as many letters as may fail, and says why it is waiting.
func TestDLQ_ReplayWaitsForItsConsumer(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := insertLetters(t, 30, "exhausted")
	var stderr testkit.Log
	cmd := program(t.Context(), db.URL, "dlq", "replay", "-consumer", "shipping", "-yes", "-schema", db.Schema)
	cmd.Stderr = &stderr
	require.NoError(t, cmd.Start())

	testkit.Await(t, "the note", func() bool { return stderr.Has("job 1 is waiting for the results") })

	require.Regexp(t, `stopped: operator +10/30`, mustRun(t, db, "dlq", "stop", "1"))
	require.Error(t, cmd.Wait())
}

// Bob continues Ann's stopped job, most of whose letters were closed meanwhile.
func TestDLQ_ResumeByAnotherOperator(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := insertLetters(t, 9, "exhausted")
	transcript(t, db, "dlq replay -consumer shipping -try 1 -try-wait 1ms -by ann -yes")
	valueOf(t, db, `UPDATE dead_letters SET state = 'resolved', resolved_at = now() WHERE id <= 6`)

	require.Contains(t, transcript(t, db, "dlq resume 1 -by bob -yes"), "will continue with 3 of 9 dead letters")

	require.Regexp(t, `-consumer shipping +ann `, mustRun(t, db, "dlq", "jobs"))
	require.Regexp(t, `bob +replay +3 dead letters +shipping.*\n.* bob +continue_job +job 1 +shipping`, mustRun(t, db, "audit", "list"))
}

func TestDLQ_DiscardWithANote(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := insertLetters(t, 4, "exhausted")
	application := asRole(t, db, "-application")

	require.Contains(t, transcript(t, db, "dlq discard 1 -yes -why \xff"), "-why: a note is text of at most 1000 characters")
	mustRun(t, application, "dlq", "discard", "1", "-by", "ann", "-why", "refunded\x1b[2J", "-yes")
	mustRun(t, application, "dlq", "discard", "-consumer", "shipping", "-by", "ann", "-why", "test orders", "-yes")

	list := mustRun(t, db, "audit", "list", "-consumer", "shipping")
	require.Regexp(t, `discard +3 dead letters.*\n.*note +job 1 +shipping +test orders\n.*note +dead letter 1 +shipping +refunded`, list)
	require.NotContains(t, list, "\x1b")
	require.Contains(t, mustRun(t, db, "audit", "list", "-each"), "dead letter 3")
}

// The consumer is paused, so a message that is made ready does not run, and no message tests an account.
func TestInbox_CommandsNameAHaltedConsumer(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := insertLetters(t, 0, "")
	valueOf(t, db, `UPDATE consumers SET paused_at = now()`)
	valueOf(t, db, `INSERT INTO inbox_messages (consumer_id, message_id, ready_at, errors, waits_for, waits_since)
		SELECT consumer_id('shipping'), gen_random_uuid(), now() + interval '1 h', '{busy}', account, since
		FROM (VALUES (NULL, NULL), (NULL, NULL), ('acct_7', now())) AS m (account, since)`)
	group := regexp.MustCompile(`[0-9a-f]{12}`).FindString(mustRun(t, db, "inbox", "groups"))

	for _, command := range []string{"inbox run-now -seq 1 -yes", "inbox run-now -yes -group " + group, "inbox accounts -over 0"} {
		require.Contains(t, transcript(t, db, command), `"shipping" is paused by an operator`, command)
	}
}

// One consumer has two causes of dead letters, and another consumer's cause ranks between them. The command
// and the console count the same problems, and list them in the same order.
func TestStatus_AgreesWithTheOverview(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := insertLetters(t, 0, "")
	valueOf(t, db, `INSERT INTO consumers (id, name) VALUES (consumer_id('mail'), 'mail')`)
	valueOf(t, db, `INSERT INTO dead_letters (consumer_id, message_id, reason, errors)
		SELECT consumer_id(name), gen_random_uuid(), 'permanent', ARRAY[error]
		FROM (VALUES ('shipping', 'error A', 4), ('shipping', 'error B', 3), ('mail', 'error C', 5)) AS c (name, error, n), generate_series(1, n)`)
	h := console.New(db.Pool, console.Config{
		Schema: db.Schema, Logger: slog.New(slog.DiscardHandler), Authorize: func(*http.Request) console.Access { return console.Access{View: true} },
	})
	t.Cleanup(h.Close)
	page := httptest.NewRecorder()
	h.ServeHTTP(page, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil))

	status := mustRun(t, db, "status")

	require.Contains(t, page.Body.String(), "3 issues require action")
	require.Contains(t, status, "3 issues require action")
	for _, text := range []string{html.UnescapeString(page.Body.String()), status} {
		require.Equal(t, []string{"error C", "error A", "error B"}, regexp.MustCompile(`error [ABC]`).FindAllString(text, 3))
	}
}
