package main_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/consoletest"
)

// A terminal gets a long history as a table of its messages. A quarantined event must not hide behind -details.
func TestShow_TableHasTheQuarantinedEvent(t *testing.T) {
	t.Parallel()

	s := consoletest.New(t, nil)
	s.KillOrders(t, 1, 6)
	s.Exec(t, `UPDATE dead_letters SET key = '42'`)
	s.Quarantine(t, "42", "message too large")

	term := semelInTerminal(t, s.DB, "xterm", 120, "show", "42")

	term.await(t, "-details adds")
	require.Zero(t, term.wait())
	require.Contains(t, term.screen(), "quarantined, action required")
}
