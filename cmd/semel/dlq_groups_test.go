package main_test

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestDLQ_Groups(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	s := newShop(t)
	require.Equal(t, "no dead letters\n", mustRun(t, s.db, "dlq", "groups"))
	s.send(t, handler.Dead, "a", "a1")
	s.send(t, handler.Stored, "a", "a2")
	s.send(t, handler.Dead, "b", "b1")
	s.exec(t, `INSERT INTO dead_letters (consumer_id, message_id, reason, message_type, errors)
		VALUES (1, gen_random_uuid(), 'exhausted', repeat('t', 200), ARRAY[E'order 17\n' || chr(27) || repeat('x', 200) || ': status 503'])`)
	s.exec(t, `UPDATE dead_letters SET first_failed_at = '2026-03-01 11:00Z', last_failed_at = '2026-03-01 12:00Z'`)

	out := mustRun(t, s.db, "dlq", "groups")

	requireGolden(t, "groups.txt", out)
	requireGolden(t, "groups.json", mustRun(t, s.db, "dlq", "groups", "-json", "-limit", "1"))
	group := regexp.MustCompile(`[0-9a-f]{12}`).FindString(out)
	require.Contains(t, mustRun(t, asRole(t, s.db, "-operator"), "dlq", "groups", group), "  behind  1 waiting message\n")
	require.Contains(t, mustRun(t, s.db, "dlq", "groups", group, "-json"), `"behind": 1,`)
	require.NotContains(t, mustRun(t, s.db, "dlq", "list", "-group", group), "exhausted")
	require.Equal(t, 2, s.semel(t, "dlq", "discard", "-group", "", "-yes").code)

	require.Contains(t, s.semel(t, "dlq", "discard", "-group", group).stdout, "would discard 2 dead letters without handling:\n")
	require.Contains(t, mustRun(t, asRole(t, s.db, "-application"), "dlq", "discard", "-group", group, "-yes"), "\n2 of 2 discarded\n")
	require.Contains(t, s.semel(t, "dlq", "groups", group).stderr, "no open dead letter matches group")
}

// A single letter was reported as "1.0 more a minute".
func TestDLQ_OneLetterHasNoRate(t *testing.T) {
	t.Parallel()

	s := newShop(t)
	s.send(t, handler.Dead, "a", "a1")

	require.Contains(t, mustRun(t, s.db, "dlq", "groups"), "Z, recent\n")
}

// 30 letters died two minutes ago, and a try of five has just failed. The group was
// shown with "12.0 more a minute", although no letter was new.
func TestDLQ_FailedTryIsNoGrowth(t *testing.T) {
	t.Parallel()

	s := newShop(t)
	s.exec(t, `
		INSERT INTO dead_letters (consumer_id, message_id, reason, created_at, last_failed_at)
		SELECT 1, gen_random_uuid(), 'exhausted', now() - interval '2 min', now() - CASE WHEN n > 5 THEN interval '2 min' ELSE '0' END
		FROM generate_series(1, 30) AS n`)

	require.Contains(t, mustRun(t, s.db, "dlq", "groups"), "Z, recent\n")
}

// The advice for a group of letters call_unknown was a replay, which failed again. Now it is
// to resolve their calls first, and the plain replay appears only beside another group.
func TestDLQ_GroupOfUnknownCalls(t *testing.T) {
	t.Parallel()

	l := newLostAnswers(t, 10)
	advice := "semel calls resolve -group " + l.group

	require.Contains(t, mustRun(t, l.db, "dlq", "groups", l.group), advice)
	out := mustRun(t, l.db, "dlq", "groups")
	require.Contains(t, out, advice)
	require.NotContains(t, out, "after a fix")

	l.send(t, handler.Dead, "a", "a1")
	require.Contains(t, mustRun(t, l.db, "dlq", "groups"), "after a fix")
}
