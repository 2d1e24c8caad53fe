package main_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/internal/testkit/pgtest"
)

func TestConsumer_PauseAndResume(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	got := transcript(t, db, "consumer list")
	_, err := db.Pool.Exec(t.Context(), `INSERT INTO consumers (id, name) SELECT consumer_id(name), name FROM unnest('{shipping,billing}'::text[]) AS name`)
	require.NoError(t, err)

	got += transcript(t, db,
		"consumer pause shipping",
		"consumer pause shipment -yes",
		"consumer pause -yes",
		"consumer pause shipping -yes -by ann -why bad\x1b[2Jdeploy",
		"consumer pause shipping -yes -by ben",
		"consumer list",
		"consumer list -json",
		"consumer resume shipping",
		"consumer resume shipping -yes -by ben",
		"consumer resume shipping -yes -json",
		"consumer pause billing -json",
		"audit list",
		"audit list -json -limit 1",
	)

	got = regexp.MustCompile(`\d{4}-\d\d-\d\d[ T][\d:.]+Z`).ReplaceAllString(got, "2026-03-01 10:00:00Z")
	got = regexp.MustCompile(`"db_role": ".*"`).ReplaceAllString(got, `"db_role": "ROLE"`)
	requireGolden(t, "consumer_pause.txt", strings.ReplaceAll(got, "bad\x1b[2Jdeploy\n", "REASON\n"))
}

func TestConsumer_ReplayNamesThePause(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	_, err := db.Pool.Exec(t.Context(), `
		INSERT INTO consumers (id, name, paused_at, paused_by) VALUES (consumer_id('shipping'), 'shipping', '2026-03-01 10:00:00Z', 'ann');
		INSERT INTO dead_letters (consumer_id, message_id, reason) VALUES (consumer_id('shipping'), gen_random_uuid(), 'permanent')`)
	require.NoError(t, err)

	require.Contains(t, transcript(t, db, "dlq replay -consumer shipping -yes"),
		"replays for \"shipping\" will wait, because it is paused since 2026-03-01 10:00:00Z by ann\n")
}

// The replay of a group said that it waits for any paused consumer, also for an unrelated one.
func TestConsumer_ReplayOfAGroupNamesOnlyItsPause(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	_, err := db.Pool.Exec(t.Context(), `
		INSERT INTO consumers (id, name, paused_at) SELECT consumer_id(name), name, now() FROM unnest(ARRAY['billing', 'shipping']) AS name;
		INSERT INTO dead_letters (consumer_id, message_id, reason) VALUES (consumer_id('shipping'), gen_random_uuid(), 'permanent')`)
	require.NoError(t, err)
	groups, err := dlqstore.New(db.Schema).Groups(t.Context(), db.Pool, dlq.Filter{})
	require.NoError(t, err)

	got := transcript(t, db, "dlq replay -group "+groups.List[0].ID+" -yes")

	require.Contains(t, got, "replays for \"shipping\" will wait")
	require.NotContains(t, got, "billing")
}

// The resume of a consumer without a pause said "nothing to do", but it delayed the purge for 6 hours.
func TestConsumer_ResumeWithoutAPause(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	valueOf(t, db, `INSERT INTO consumers (id, name) VALUES (consumer_id('shipping'), 'shipping')`)
	const purgeAt = `SELECT to_char(resumed_at AT TIME ZONE 'UTC' + interval '6 hours', 'HH24:MI:SS') FROM consumers`

	preview := mustRun(t, db, "consumer", "resume", "shipping")
	require.Empty(t, valueOf(t, db, purgeAt))
	report := mustRun(t, db, "consumer", "resume", "shipping", "-yes")

	require.NotContains(t, preview+report, "nothing to do")
	require.Contains(t, preview, "delay its purge for 6 hours")
	require.Regexp(t, `(?s)is not paused.*will not purge records until \S+ `+valueOf(t, db, purgeAt), report)
	object := mustRun(t, db, "consumer", "resume", "shipping", "-yes", "-json")
	require.Regexp(t, `"no_purge_until": "\S+T`+valueOf(t, db, purgeAt), object)
}
