package console_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/console"
	"github.com/semel-go/semel/internal/testkit/consoletest"
	"github.com/semel-go/semel/internal/testkit/services"
)

const openLetters = `SELECT count(*) FROM dead_letters WHERE state = 'open'`

func (v *visitor) cause() *page {
	v.t.Helper()
	return v.get("").follow("View this cause")
}

func TestJob_TryThenRest(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.KillOrders(t, 1, 8)
	b.Work(t)
	ann := b.visit(t, "ann")

	failed := ann.cause().press("Replay 5").await("5 of 5 failed again").says(http.StatusOK, "no carrier for")
	require.NotContains(t, failed.html, "Replay the other")
	b.Await(t, 8, openLetters) // the page also counts replays that still have attempts left
	ann.cause().says(http.StatusOK, "Fix the cause first")

	b.Fixed.Store(true)
	tried := ann.cause().press("Replay 5").await("5 of 5 were handled").says(http.StatusOK, "5 resolved")
	require.EqualValues(t, 3, b.Count(t, openLetters))

	require.NotContains(t, ann.cause().says(http.StatusOK, "5 of 5 succeeded. Replay the rest.").html, "Fix the")

	tried.press("Replay the other 3").await("3 of 3 were handled")
	require.EqualValues(t, 8, b.Count(t, `SELECT count(*) FROM effects`))
	require.EqualValues(t, 13, b.Count(t, `SELECT count(*) FROM decisions WHERE action = 'replay' AND decided_by = 'ann'`))

	b.Fixed.Store(false)
	b.KillOrders(t, 9, 9)
	require.NotContains(t, ann.cause().says(http.StatusOK, "Fix the cause first").html, "Replay the rest")
}

func TestJob_DiscardsOnlyTheShownSet(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.KillOrders(t, 1, 3)
	ann, ben := b.visit(t, "ann").cause(), b.visit(t, "ben").cause()
	b.KillOrders(t, 4, 4)

	ann.press("Discard 3", "confirm", "4").says(http.StatusBadRequest, "type 3")
	require.EqualValues(t, 4, b.Count(t, openLetters))

	ann.press("Discard 3", "confirm", "3").await("3 messages discarded")
	ben.press("Replay all 3").says(http.StatusConflict, "Nothing changed")
	ann.press("Discard 3", "confirm", "3").says(http.StatusConflict, "ann decided first")
	require.EqualValues(t, 4, b.Count(t, `SELECT sum(id) FROM dead_letters WHERE state = 'open'`))
}

func TestJob_Assign(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.KillOrders(t, 1, 2)
	ann := b.visit(t, "ann")

	ann.cause().press("Assign", "owner", "b\x1ben").says(http.StatusBadRequest)
	ann.cause().press("Assign", "owner", " ben ").await("2 messages assigned to ben")

	ann.get("dead?owner=ben").says(http.StatusOK, "2 dead letters", "assigned to ben")
	ann.get("decisions").says(http.StatusOK, "annassigned 2 messages (ben)")
}

// Continue on an old page undid a later stop, and accepted failures that the operator had not seen.
func TestJob_ContinueFromAnOldPage(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.KillOrders(t, 1, 60)
	old := b.visit(t, "ann").cause().press("Replay all", "rate", "1").press("Stop")
	running := old.press("Continue").says(http.StatusOK, "started to replay")

	old.press("Continue").says(http.StatusConflict, "out of date")
	running.press("Stop")
	old.press("Continue").says(http.StatusConflict, "out of date").follow("Show the current state").says(http.StatusOK, "Stopped after")
}

func TestJob_StopAndContinueOnAnotherReplica(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.KillOrders(t, 1, 60)
	_, replica := serve(t, b.Pool, console.Config{Schema: b.Schema, Authorize: consoletest.Authorize})
	ann, ben := b.visit(t, "ann").cause(), visit(t, replica+"/ben/").cause()

	ann.press("Replay all", "rate", "99999").says(http.StatusBadRequest)
	running := ann.press("Replay all", "rate", "1").says(http.StatusOK, "ann started to replay 60 messages", "left to queue them")
	ben.get("").says(http.StatusOK, "ann started to replay 60 messages")
	job := ben.press("Replay all").says(http.StatusConflict, "ann decided first").follow("Show the current state")
	job.press("Stop").says(http.StatusOK, "Stopped after", "ben stopped it")
	running.press("Stop").says(http.StatusOK, "ben stopped it").press("Continue").says(http.StatusOK, "started to replay 60 messages")

	b.handler.Close()
	b.Exec(t, `UPDATE dead_letter_jobs SET created_at = now() - interval '1 h', driven_at = now() - interval '1 h', rate = 1000`)
	b.Fixed.Store(true)
	b.Work(t)

	job.do(http.MethodGet, job.url.String(), nil).says(http.StatusOK, "Interrupted:").press("Continue").await("60 of 60 were handled")
	require.EqualValues(t, 60, b.Count(t, `SELECT count(*) FROM effects`))
}
