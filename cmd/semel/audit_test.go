package main_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestAudit_CommandsRecordTheirDecisions(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	s := newShop(t)
	s.send(t, handler.Dead, "a", "a1")
	s.send(t, handler.Stored, "a", "a2")
	events(t, s.db)
	s.exec(t, `INSERT INTO calls (consumer_id, message_id, message_text, step, idempotency_key, state, deadline)
		VALUES (855548666, message_id('a1'), 'a1', 'charge', 'k', 4, now() - interval '1 day')`)
	for _, command := range []string{
		"dlq assign 1 -to ben", "dlq discard 1", "dlq replay -reopen 1", "inbox remove -consumer shipping a2",
		"outbox retry " + eventID(3), "outbox discard " + eventID(3), "calls resolve -consumer shipping a1 -retry",
	} {
		mustRun(t, s.db, strings.Fields(command+" -by ann -yes")...)
	}
	operator := asRole(t, s.db, "-operator")
	for _, command := range []string{"dlq show 1", "inbox show -consumer shipping a1", "outbox show " + eventID(3)} {
		mustRun(t, operator, strings.Fields(command)...)
	}
	actions := func(db *pgtest.DB, flags ...string) (text string) {
		var decisions []map[string]any
		require.NoError(t, json.Unmarshal([]byte(mustRun(t, db, append([]string{"audit", "list", "-json"}, flags...)...)), &decisions))
		for _, d := range decisions {
			require.True(t, d["action"] == "look" || d["decided_by"] == "ann", d)
			text = d["action"].(string) + " " + text
		}
		return text
	}

	require.Equal(t, "assign discard reopen discard retry_event discard_event resolve_call look look look ", actions(operator))
	require.Equal(t, "assign discard reopen resolve_call look look ", actions(s.db, "-message", "a1"))
	require.Equal(t, "retry_event discard_event look ", actions(s.db, "-event", eventID(3)))
	require.Regexp(t, `ann +assign +dead letter 1 +shipping +ben\n$`, mustRun(t, s.db, "audit", "list"))

	readOnly := withSettings(t, s.db, "default_transaction_read_only=on")
	r := semel(t, readOnly.URL, "dlq", "show", "1", "-schema", s.db.Schema)
	require.Zero(t, r.code)
	require.Contains(t, r.stderr, "this payload view was not recorded in the audit log")

	s.exec(t, `UPDATE decisions SET decided_at = now() - interval '2 days' WHERE action <> 'look'`)
	require.Contains(t, mustRun(t, s.db, "audit", "purge", "-older", "1d", "-yes"), "\n7 deleted\n")
}
