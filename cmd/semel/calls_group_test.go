package main_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

// lostAnswers is a group of dead letters call_unknown. Each of their messages has an unknown call "charge"
// and a done call "reserve".
type lostAnswers struct {
	*shop
	group string
}

func newLostAnswers(t *testing.T, n int) *lostAnswers {
	t.Helper()
	l := &lostAnswers{shop: newShop(t)}
	l.add(t, 1, n)
	l.group = l.firstGroup(t)
	return l
}

func (l *lostAnswers) firstGroup(t *testing.T) string {
	t.Helper()
	return regexp.MustCompile(`[0-9a-f]{12}`).FindString(l.semel(t, "dlq", "groups").stdout)
}

// add adds the messages evt_first to evt_last.
func (l *lostAnswers) add(t *testing.T, first, last int) {
	t.Helper()
	l.exec(t, `
		WITH letters AS (
			INSERT INTO dead_letters (consumer_id, message_id, message_text, reason, errors)
			SELECT 1, message_id('evt_' || n), 'evt_' || n, 'call_unknown', ARRAY['call outcome is unknown']
			FROM generate_series($1::int, $2::int) AS n
			RETURNING message_id, message_text
		)
		INSERT INTO calls (consumer_id, message_id, message_text, step, idempotency_key, state, attempts)
		SELECT 1, message_id, message_text, step, message_text || step, state, 1
		FROM letters, (VALUES ('charge', 4), ('reserve', 2)) AS v (step, state)`, first, last)
}

func (l *lostAnswers) resolve(t *testing.T, group string, args ...string) result {
	t.Helper()
	return l.semel(t, append([]string{"calls", "resolve", "-not-done", "-by", "ann", "-group", group}, args...)...)
}

// preview returns the value of -group that confirms the preview.
func (l *lostAnswers) preview(t *testing.T, args ...string) string {
	t.Helper()
	r := l.resolve(t, l.group, args...)
	require.Equal(t, 1, r.code, r.stderr)
	found := regexp.MustCompile(`with -group (\S+) -yes`).FindStringSubmatch(r.stderr)
	require.NotNil(t, found, r.stderr)
	return found[1]
}

func (l *lostAnswers) count(t *testing.T, rows string) (n int) {
	t.Helper()
	require.NoError(t, l.db.Pool.QueryRow(t.Context(), `SELECT count(*) FROM `+rows).Scan(&n))
	return n
}

// Ten dead letters had one cause, and each call needed its own command. Now one command
// resolves their unknown calls, and records each decision.
func TestCalls_ResolveGroup(t *testing.T) {
	t.Parallel()

	l := newLostAnswers(t, 11)
	l.exec(t, `UPDATE dead_letters SET errors = ARRAY['another cause'] WHERE message_text = 'evt_11'`)
	require.Equal(t, 10, strings.Count(l.resolve(t, l.group).stdout, "charge"))
	seen := l.preview(t)
	require.Equal(t, 11, l.count(t, `calls WHERE state = 4`))

	r := l.resolve(t, seen, "-yes")

	require.Zero(t, r.code, r.stderr)
	require.Contains(t, r.stdout, "\n10 of 10 marked as not done\n")
	require.Contains(t, r.stdout, "semel dlq replay -group "+l.group)
	require.Equal(t, 10, l.count(t, `calls WHERE state = 3 AND step = 'charge' AND message_text <> 'evt_11'`))
	require.Equal(t, 10, strings.Count(mustRun(t, l.db, "audit", "list"), "charge: not-done"))
	require.Contains(t, l.resolve(t, l.group).stdout, "no calls\n")
}

// An operator names a group of letters too_old, whose replay could repeat an effect. The
// command refuses it, and advises no replay.
func TestCalls_ResolveGroupOfAnotherReason(t *testing.T) {
	t.Parallel()

	l := newLostAnswers(t, 1)
	l.exec(t, `UPDATE dead_letters SET reason = 'too_old'`)

	r := l.resolve(t, l.firstGroup(t))

	require.Equal(t, 1, r.code)
	require.Contains(t, r.stderr, "no open dead letter with reason call_unknown")
	require.Empty(t, r.stdout)
}

// A letter joins the group while the operator checks the preview at the provider. Its call
// stays unknown, and the command says so.
func TestCalls_ResolveGroupThatGrew(t *testing.T) {
	t.Parallel()

	l := newLostAnswers(t, 2)
	seen := l.preview(t)
	l.add(t, 3, 3)

	r := l.resolve(t, seen, "-yes")

	require.Zero(t, r.code, r.stderr)
	require.Contains(t, r.stderr, "more unknown calls than these 2")
	require.Equal(t, 1, l.count(t, `calls WHERE state = 4 AND message_text = 'evt_3'`))
	require.Equal(t, 2, l.count(t, `calls WHERE state = 3`))
}

// The calls change after the preview, so the operator's answer may be wrong for them. The
// command resolves none.
func TestCalls_ResolveGroupThatChanged(t *testing.T) {
	t.Parallel()

	tests := []struct{ name, change string }{
		{name: "SentAgain", change: "attempts = 2"},
		{name: "NewerCallMovesUp", change: "state = 2"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			l := newLostAnswers(t, 2)
			seen := l.preview(t)
			l.add(t, 3, 3)
			l.exec(t, `UPDATE calls SET `+tt.change+` WHERE message_text = 'evt_1'`)

			r := l.resolve(t, seen, "-yes")

			require.Equal(t, 1, r.code)
			require.Contains(t, r.stderr, "changed since the preview")
			require.Zero(t, l.count(t, `calls WHERE state = 3`))
		})
	}
}

// One call of the group may still be running, and two other messages have the same id as
// text. The command leaves the running call, and resolves both others.
func TestCalls_ResolveGroupWithCallInProgress(t *testing.T) {
	t.Parallel()

	l := newLostAnswers(t, 3)
	l.exec(t, `UPDATE calls SET deadline = now() + interval '1 hour' WHERE message_text = 'evt_1'`)
	l.exec(t, `UPDATE calls SET message_text = 'evt_2' WHERE message_text = 'evt_3'`)

	r := l.resolve(t, l.preview(t), "-yes")

	require.Equal(t, 1, r.code)
	require.Contains(t, r.stdout, "2 of 3 marked as not done\nevt_1 charge is unknown, in progress: resolve it after")
	require.NotContains(t, r.stdout, "replay")
}

// A message has two unknown calls, which may have different outcomes. The operator must
// choose a step, as for a single message.
func TestCalls_ResolveGroupWithSeveralSteps(t *testing.T) {
	t.Parallel()

	l := newLostAnswers(t, 2)
	l.exec(t, `UPDATE calls SET state = 4 WHERE message_text = 'evt_2'`)

	r := l.resolve(t, l.group)
	require.Equal(t, 2, r.code)
	require.Contains(t, r.stderr, `message "evt_2" is waiting for several calls`)

	r = l.resolve(t, l.preview(t, "-step", "charge"), "-step", "charge", "-yes")
	require.Zero(t, r.code, r.stderr)
	require.Equal(t, 1, l.count(t, `calls WHERE state = 4`))
}

// A group has more calls than one run takes. The first run takes the oldest
// 1,000, and the next one finds the rest.
func TestCalls_ResolveLargeGroup(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	l := newLostAnswers(t, 1005)
	require.Contains(t, l.preview(t), ":1000:")
	l.exec(t, `UPDATE calls SET state = 3 WHERE state = 4 AND substr(message_text, 5)::int <= 1000`)

	r := l.resolve(t, l.preview(t), "-yes")

	require.Zero(t, r.code, r.stderr)
	require.Zero(t, l.count(t, `calls WHERE state = 4`))
}
