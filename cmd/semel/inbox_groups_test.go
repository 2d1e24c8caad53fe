package main_test

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestInboxGroups_RunNow(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	s := newShop(t)
	require.Equal(t, "no matching messages are waiting for a retry\n", mustRun(t, s.db, "inbox", "groups"))
	for _, id := range []string{"1", "2", "3", "4"} {
		s.send(t, handler.Stored, "late", "d"+id)
		s.exec(t, `UPDATE inbox_messages SET key_hash = NULL`) // the next message does not wait behind it
	}
	s.exec(t, `UPDATE inbox_messages SET ready_at = '2200-01-01Z', first_failed_at = '2026-03-01Z',
		errors = ARRAY[CASE message_text WHEN 'd4' THEN E'no stock\x1b' ELSE 'no carrier for ' || message_text END]`)
	requireGolden(t, "inbox_groups.txt", mustRun(t, s.db, "inbox", "groups"))
	var listed struct{ Groups []struct{ ID string } }
	require.NoError(t, json.Unmarshal([]byte(mustRun(t, s.db, "inbox", "groups", "-search", "CARRIER", "-json")), &listed))
	require.Len(t, listed.Groups, 1)
	group := listed.Groups[0].ID

	preview := s.semel(t, "inbox", "run-now", "-group", group)
	require.Contains(t, preview.stdout, "3 messages, 3 delayed")
	require.Equal(t, "semel: nothing was done: add -yes to do it\n", preview.stderr)
	require.Contains(t, mustRun(t, s.db, "inbox", "run-now", "-group", group, "-search", "d1", "-by", "ann", "-yes"), "\n1 made ready\n")
	require.JSONEq(t, `{"group": "`+group+`", "changed": 2, "busy": 0}`, mustRun(t, s.db, "inbox", "run-now", "-group", group, "-by", "ben", "-yes", "-json"))
	mustRun(t, s.db, "inbox", "run-now", "-consumer", "shipping", "d4", "-by", "eve", "-yes")

	for id, want := range map[string]string{"d1": "run_now by ann: group " + group, "d3": "run_now by ben", "d4": "run_now by eve"} {
		require.Contains(t, mustRun(t, s.db, "show", id), want)
	}
	require.Contains(t, s.semel(t, "inbox", "run-now", "-group", "000000000000", "-yes").stderr, "no waiting message matches group")
	for _, wrong := range [][]string{{"-group", "x"}, {"-group", ""}, {"-group", group, "d1"}, {"-group", group, "-seq", "1"}, {"-consumer", "shipping", "-search", "x", "d1"}} {
		require.Equal(t, 2, s.semel(t, append([]string{"inbox", "run-now"}, wrong...)...).code, wrong)
	}
}
