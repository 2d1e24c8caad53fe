package main_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/scenes"
	"github.com/semel-go/semel/internal/testkit/services"
)

// A plain check judges each incident, and the doctor reports the same concerns.
func TestCheck_Scenes(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, scene := range scenes.All() {
		t.Run(scene.Name, func(t *testing.T) {
			t.Parallel()

			db := pgtest.New(t)
			scene.Stage(t, db)
			wantCode := 2
			if len(scene.Kinds) == 0 {
				wantCode = 0
			}

			text, asJSON := semel(t, db.URL, "check", "-schema", db.Schema), semel(t, db.URL, "check", "-json", "-schema", db.Schema)
			findings := unwrapped(doctor(t, db, nil).stdout)

			require.Equal(t, []int{wantCode, wantCode}, []int{text.code, asJSON.code}, text.stderr)
			require.Equal(t, wantCode == 0, strings.Contains(text.stdout, "no action required"))
			require.Equal(t, scene.Kinds, neededKinds(t, asJSON.stdout))
			require.Equal(t, len(scene.Kinds), strings.Count(findings, "warning concern"), findings)
			for _, kind := range scene.Kinds {
				require.Contains(t, findings, "warning concern "+string(kind))
			}
			for _, shown := range scene.Shows {
				require.Contains(t, unwrapped(text.stdout), shown)
				require.Contains(t, findings, shown)
			}
			if scene.Name == "OneBlockingKey" {
				require.Regexp(t, `blocked keys, consumer "shipping": "account-7" for 10m\S* \(seq \d+, dead letter \d+, blocking 50 messages\), "order-.* and 109 more`, findings)
			}
		})
	}
}

func unwrapped(text string) string { return strings.Join(strings.Fields(text), " ") }

func neededKinds(t *testing.T, output string) (kinds []health.Kind) {
	t.Helper()
	var report struct {
		OK       bool
		Concerns []struct {
			Kind     health.Kind
			Severity health.Severity
			Count    *int64
		}
	}
	require.NoError(t, json.Unmarshal([]byte(output), &report))
	for _, c := range report.Concerns {
		require.Equal(t, c.Kind == health.Stopped, c.Count == nil, "only the backlog of a stopped consumer is unknown")
		if c.Severity == health.NeedsPerson {
			kinds = append(kinds, c.Kind)
		}
	}
	require.Equal(t, len(kinds) == 0, report.OK)
	return kinds
}

func TestCheck_UnreadablePartDoesNotPass(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	_, err := db.Pool.Exec(t.Context(), `ALTER TABLE losses RENAME TO gone`)
	require.NoError(t, err)

	r := semel(t, db.URL, "check", "-schema", db.Schema)

	require.Equal(t, 1, r.code)
	require.Contains(t, unwrapped(r.stdout), "unknown the records of lost database commits cannot be read")
	require.NotContains(t, r.stdout, "no action required")
	require.Contains(t, unwrapped(doctor(t, db, nil).stdout), "not checked concern unreadable")
}

// A part that times out loses its connection. That hid the concerns of all later parts.
func TestCheck_LostConnectionHidesOnlyOnePart(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := pgtest.New(t)
	_, err := db.Pool.Exec(t.Context(), `INSERT INTO dead_letters (consumer_id, message_id, reason) VALUES (7, gen_random_uuid(), 'permanent')`)
	require.NoError(t, err)
	lock, err := db.Pool.Begin(t.Context())
	require.NoError(t, err)
	defer func() { _ = lock.Rollback(t.Context()) }()
	_, err = lock.Exec(t.Context(), `LOCK TABLE calls`)
	require.NoError(t, err)
	var output strings.Builder
	check := program(t.Context(), db.URL, "check", "-schema", db.Schema)
	check.Stdout = &output
	require.NoError(t, check.Start())

	testkit.Await(t, "an ended read of the calls", func() bool {
		ended, err := db.Pool.Exec(t.Context(), `
			SELECT pg_terminate_backend(pid) FROM pg_locks
			WHERE relation = 'calls'::regclass AND NOT granted AND database = (SELECT oid FROM pg_database WHERE datname = current_database())`)
		require.NoError(t, err)
		return ended.RowsAffected() > 0
	})

	require.Error(t, check.Wait())
	require.Contains(t, output.String(), "has 1 open dead letter")
	require.Equal(t, 1, strings.Count(unwrapped(output.String()), "cannot be read"), output.String())
}

// The warning about a stopped consumer stays until an operator retires it.
func TestConsumer_Retire(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := pgtest.New(t)
	scenes.StoppedSinceYesterday(t, db)
	_, err := db.Pool.Exec(t.Context(), `INSERT INTO inbox_messages (consumer_id, message_id, ready_at) VALUES (consumer_id('shipping'), gen_random_uuid(), now())`)
	require.NoError(t, err)
	run := func(args ...string) result { return semel(t, db.URL, append(args, "-schema", db.Schema)...) }

	preview := run("consumer", "retire", "shipping")
	require.Equal(t, 1, preview.code)
	require.Regexp(t, "^would retire \"shipping\".*\nwarning: No process will handle its 1 stored message", preview.stdout)
	require.Contains(t, run("consumer", "retire", "billing", "-yes").stderr, `no consumer "billing"`)
	require.Equal(t, 2, run("check").code)

	require.Contains(t, mustRun(t, db, "consumer", "retire", "shipping", "-yes", "-by", "ann"), `retired "shipping"`)
	require.Equal(t, "no action required\n", mustRun(t, db, "check"))
	require.Regexp(t, `ann +retire +the consumer +shipping`, mustRun(t, db, "audit", "list"))

	_, err = db.Pool.Exec(t.Context(), `UPDATE activity_processes SET stopped_at = NULL, seen_at = now() + interval '1 h'`)
	require.NoError(t, err)
	require.Contains(t, run("consumer", "retire", "shipping", "-yes").stderr, "it is running: stop its processes first")
}
