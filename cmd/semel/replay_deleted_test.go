package main_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
)

// The inbox row of a pending replay was deleted manually. Its dead letter would
// stay in state replaying forever, so it can be replayed again.
func TestDLQ_ReplayAfterRowWasDeleted(t *testing.T) {
	t.Parallel()

	s := newShop(t)
	s.send(t, handler.Dead, "sad", "p1")
	require.Contains(t, mustRun(t, s.db, "dlq", "replay", "1", "-yes", "-by", "ann"), "1 of 1 queued for replay\n")
	require.Contains(t, s.semel(t, "dlq", "replay", "1", "-yes").stdout, "1 is replaying: a replay is in progress, decided by ann\n")
	s.exec(t, `DELETE FROM inbox_messages`)

	require.Contains(t, mustRun(t, s.db, "dlq", "list", "-state", "replaying"), "p1")
	require.Contains(t, mustRun(t, s.db, "dlq", "replay", "1", "-yes", "-by", "bob"), "1 of 1 queued for replay\n")
	require.Equal(t, "bob", s.letter(t, 1).DecidedBy)

	s.repaired.Store(true)
	s.startWorker(t)
	require.Eventually(t, func() bool { return s.letter(t, 1).State == dlq.Resolved }, deadline, tick)
	require.Equal(t, []string{"p1"}, s.effects(t))
}
