package main_test

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestDLQ_ListFitsTheScreen(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	s := newShop(t)
	s.exec(t, `INSERT INTO dead_letters (consumer_id, message_id, reason, owner, message_text, errors)
		SELECT 1234567890, gen_random_uuid(), 'own_reason', repeat(c, 50), repeat(c, 80), ARRAY['charge card: ' || repeat(c, 500) || ': timeout']
		FROM unnest(ARRAY['x', '語', chr(27)]) AS c`)
	onScreen := func(args ...string) string {
		term := semelInTerminal(t, s.db, "xterm", 120, args...)
		require.Zero(t, term.wait())
		return strings.ReplaceAll(term.output.String(), "\r\n", "\n")
	}

	list, groups := onScreen("dlq", "list"), onScreen("dlq", "groups")

	require.Regexp(t, `\n1 +own_reason +charge.*\.\.\..*out `, list)
	for line := range strings.SplitSeq(list+groups, "\n") {
		require.LessOrEqual(t, utf8.RuneCountInString(line)+strings.Count(line, "語"), 120, line)
	}
	require.NotContains(t, onScreen("dlq", "list", "-wide"), strings.Repeat("x", 61))
}

// An operator lists dead letters to see which orders they hold up. A terminal and a pipe both show the key.
func TestDLQ_ListShowsTheKey(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := pgtest.New(t)
	deadLetters(t, db)

	for _, args := range [][]string{{"dlq", "list"}, {"dlq", "list", "-wide"}} {
		term := semelInTerminal(t, db, "xterm", 120, args...)
		require.Zero(t, term.wait())

		for _, list := range []string{term.screen(), mustRun(t, db, args...)} {
			require.Regexp(t, `^ID .*  KEY\n`, list)
			require.Regexp(t, `\n1 .*  order-1\n`, list)
			require.Regexp(t, `\n3 .*  -\n`, list)
		}
	}
}

// Every terminal was taken to have 120 columns, and the list cut even a short message id.
// An operator could not copy that id into semel show.
func TestDLQ_ListUsesTheTerminalsWidth(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	s := newShop(t)
	cause := strings.Repeat("no carrier ", 8) + "at all"
	s.exec(t, `INSERT INTO dead_letters (consumer_id, message_id, message_text, reason, errors)
		VALUES (1, gen_random_uuid(), 'standard:evt_7', 'permanent', ARRAY[$1::text])`, cause)

	tests := []struct {
		name    string
		columns uint16
		width   int
	}{
		{name: "NoSize", columns: 0, width: 120},
		{name: "Narrow", columns: 90, width: 90},
		{name: "Wide", columns: 200, width: 200},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			term := semelInTerminal(t, s.db, "xterm", tt.columns, "dlq", "list")

			require.Zero(t, term.wait())
			list := term.screen()
			require.Contains(t, list, "standard:evt_7")
			require.Equal(t, tt.name == "Wide", strings.Contains(list, cause), list)
			require.Equal(t, tt.name == "Wide", strings.Contains(list, "OWNER"), "an empty column stays only if there is room")
			for line := range strings.SplitSeq(list, "\n") {
				require.LessOrEqual(t, len(line), tt.width, line)
			}
		})
	}
}

// On 80 columns, the reason was cut to "un...e", and the message id was still not whole.
func TestDLQ_ListWrapsToStayReadable(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const id = "3f2b8c1e-5d0a-4c55-9a41-0e6f1c2d7b13"
	s := newShop(t)
	s.exec(t, `INSERT INTO dead_letters (consumer_id, message_id, message_text, reason, errors)
		VALUES (1, gen_random_uuid(), $1, 'unknown_type', ARRAY['no carrier ' || repeat('x', 200)])`, id)

	for _, columns := range []uint16{2, 80} {
		term := semelInTerminal(t, s.db, "xterm", columns, "dlq", "list")

		require.Zero(t, term.wait())
		require.Regexp(t, `unknown_type +no carrier .* `+id, term.screen())
		for line := range strings.SplitSeq(term.screen(), "\n") {
			require.LessOrEqual(t, len(line), 2*80, line)
		}
	}
}

// A column with a title of two letters must keep room for the ellipsis.
func TestConsumer_ListFitsANarrowTerminal(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := withLosses(t)
	mustRun(t, db, "consumer", "pause", "mail", "-by", "annabelle", "-why", "bad deploy", "-yes")

	term := semelInTerminal(t, db, "xterm", 80, "consumer", "list")

	require.Zero(t, term.wait(), term.screen())
}

func TestShow_ManyMessagesInATerminal(t *testing.T) {
	t.Parallel()

	s := newShop(t)
	s.store(t, "cus_1", "a", "b", "c", "d", "e", "f\x1b[2J")
	onScreen := func(args ...string) string {
		term := semelInTerminal(t, s.db, "xterm", 120, args...)
		require.Zero(t, term.wait())
		return strings.ReplaceAll(term.output.String(), "\r\n", "\n")
	}

	table := onScreen("show", "cus_1")

	require.Regexp(t, `OUTCOME +CALLS\n(.* shipping .*\n){6}\n-details.*\nNote: There may be more`, table)
	require.NotContains(t, table, "\x1b")
	require.Equal(t, mustRun(t, s.db, "show", "cus_1"), onScreen("show", "cus_1", "-details"), "a pipe keeps the released form")
}

// An operator opens semel status in a terminal of 80 columns, during an incident that fills every section.
// No line is wider, because the terminal would break it inside a word. A pipe keeps all columns.
func TestStatus_FitsANarrowTerminal(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := badDay(t)
	_, err := db.Pool.Exec(t.Context(), `
		INSERT INTO dead_letter_jobs (action, filter, filter_hash, selection_hash, decided_by, owner, rate, max_failures, try, try_wait, trying)
		VALUES ('replay', '{"consumer": "shipping"}', '', '', 'annabelle@laptop', '', 1, 1, 0, '1 minute', false);
		INSERT INTO dead_letters (consumer_id, message_id, reason, errors)
		VALUES (consumer_id('shipping'), gen_random_uuid(), 'permanent', ARRAY[repeat('語語 ', 40)]);
		INSERT INTO relays (id, name, alive_until)
		SELECT gen_random_uuid(), 'shop-7d9f8b6c5d-x2k4p/' || n, 'infinity' FROM generate_series(1, 6) AS n;
		SELECT outbox_write('com.example.shop.orders.fulfilment.shipment', '1', 'Packed', '{}')`)
	require.NoError(t, err)

	term := semelInTerminal(t, db, "xterm", 80, "status")

	require.Zero(t, term.wait(), term.screen())
	screen := term.screen()
	for line := range strings.SplitSeq(screen, "\n") {
		require.LessOrEqual(t, utf8.RuneCountInString(line)+strings.Count(line, "語"), 80, line)
	}
	require.Contains(t, unwrapped(screen), "then use semel dlq replay or semel dlq discard")
	require.Regexp(t, `\n1 +replay +running`, screen)
	require.Equal(t, 6, strings.Count(screen, "shop-7d9f8b6c5d-x2k4p/"))
	require.Regexp(t, `(?s)annabelle@laptop.*fulfilment\.shipment.*\n6 running relays: (\S+ ){5}\S+\n`, mustRun(t, db, "status"))
}
