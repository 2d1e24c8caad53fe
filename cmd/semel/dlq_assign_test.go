package main_test

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestDLQ_Assign(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := pgtest.New(t)
	deadLetters(t, db)
	run := func(args ...string) result {
		return semel(t, db.URL, append(append([]string{"dlq", "assign"}, args...), "-schema", db.Schema)...)
	}
	owner := func(id int64) string {
		l, err := dlq.NewStore(db.Schema).Load(t.Context(), db.Pool, id)
		require.NoError(t, err)
		return l.Owner
	}

	// Without -yes, the command only prints a preview.
	r := run("1", "3", "-to", "ann")
	require.Equal(t, 1, r.code)
	require.Equal(t, "semel: nothing was done: add -yes to do it\n", r.stderr)
	requireGolden(t, "assign.txt", r.stdout)
	r = run("1", "-to", "ann", "-json")
	require.Equal(t, 1, r.code)
	var shown []struct {
		ID    int64
		State string
	}
	require.NoError(t, json.Unmarshal([]byte(r.stdout), &shown))
	require.Len(t, shown, 1)
	require.Equal(t, "open", shown[0].State)
	require.Empty(t, owner(1))

	// An unknown id prevents all changes.
	r = run("1", "99", "-to", "ann", "-yes")
	require.Equal(t, result{"", "semel: load dead letter 99: no such dead letter\n", 1}, r)
	require.Empty(t, owner(1))

	// One of them is discarded already.
	r = run("1", "4", "1", "-to", "bob", "-yes")
	require.Equal(t, 1, r.code)
	require.Equal(t, "semel: 1 of 2 dead letters were not changed\n", r.stderr)
	requireGolden(t, "assign_yes.txt", r.stdout)
	require.Equal(t, []string{"bob", "ann"}, []string{owner(1), owner(4)})

	require.JSONEq(t, `[{"id": 1, "changed": true, "state": "open"}]`, mustRun(t, db, "dlq", "assign", "1", "-to", "", "-yes", "-json"))
	require.Empty(t, owner(1))
	require.Contains(t, mustRun(t, db, "dlq", "assign", "1", "-to", "", "-yes"), "1 of 1 unassigned\n")
}
