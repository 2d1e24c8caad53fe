package main_test

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestOutbox_Decide(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := pgtest.New(t)
	events(t, db)
	run := func(args ...string) result {
		return semel(t, db.URL, append(append([]string{"outbox"}, args...), "-schema", db.Schema)...)
	}

	// Without -yes, the command only prints a preview.
	r := run("retry", "-quarantined")
	require.Equal(t, 1, r.code)
	require.Equal(t, "semel: nothing was done: add -yes to do it\n", r.stderr)
	requireGolden(t, "outbox_retry.txt", normalize(r.stdout))
	r = run("discard", eventID(1), eventID(3), "-json")
	require.Equal(t, 1, r.code)
	require.Equal(t, "warning: The discard of an event cannot be undone.\nsemel: nothing was done: add -yes to do it\n", r.stderr)
	var shown []struct{ ID, State string }
	require.NoError(t, json.Unmarshal([]byte(r.stdout), &shown))
	require.Equal(t, []struct{ ID, State string }{{eventID(1), "pending"}, {eventID(3), "quarantined"}}, shown)
	require.Equal(t, []string{"pending", "quarantined"}, []string{state(t, db, 1), state(t, db, 3)})

	// An unknown id prevents all changes.
	r = run("discard", eventID(1), eventID(99), "-yes")
	require.Equal(t, 1, r.code)
	require.Equal(t, "semel: load event "+eventID(99)+": no such event\n", r.stderr)
	require.Equal(t, "pending", state(t, db, 1))

	requireGolden(t, "outbox_retry_yes.txt", normalize(mustRun(t, db, "outbox", "retry", "-quarantined", "-yes")))
	require.Equal(t, "waiting", state(t, db, 3))
	require.Equal(t, "no events\n", mustRun(t, db, "outbox", "retry", "-quarantined", "-yes"))
	require.JSONEq(t, `[{"id": "`+eventID(2)+`", "changed": true, "state": "waiting"}]`, mustRun(t, db, "outbox", "retry", eventID(2), "-yes", "-json"))

	// One of the events is already published.
	r = run("discard", eventID(3), eventID(4), "-yes")
	require.Equal(t, 1, r.code)
	require.Equal(t, "semel: 1 of 2 events were not changed\n", r.stderr)
	requireGolden(t, "outbox_discard_yes.txt", normalize(r.stdout))
	require.Equal(t, []string{"discarded", "published"}, []string{state(t, db, 3), state(t, db, 4)})
}
