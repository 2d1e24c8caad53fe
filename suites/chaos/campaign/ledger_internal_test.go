package campaign

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/suites/chaos/wire"
)

func TestLedger_Compare(t *testing.T) {
	t.Parallel()

	l := newLedger()
	l.recordCommitted([]outbox.Event{{ID: "a1"}, {ID: "a2"}, {ID: "a3"}, {ID: "b1"}, {ID: "b2"}})
	for _, e := range []seenEvent{
		{"a1", "a", 1},
		{"b1", "b", 1},
		{"a1", "a", 1}, // again, after a kill
		{"a3", "a", 3},
		{"a2", "a", 2}, // late
		{"b1", "b", 1}, // again, without a kill
		{"a1", "a", 1},
		{"x", "x", 1},
	} {
		l.recordSeen(e)
	}

	total, points, notes := l.compare(map[string]wire.Point{"a1": wire.AfterSend, "b2": wire.AfterSend, "a2": ""})

	require.Equal(t, RelayCounts{Events: 5, Repeats: 3, Stray: 1, Lost: 1, Reordered: 1, Phantom: 1}, total)
	require.Equal(t, map[wire.Point]*RelayCounts{wire.AfterSend: {Events: 2, Repeats: 2, Lost: 1}}, points)
	require.Len(t, notes, 4)
}

func TestFleetResult(t *testing.T) {
	t.Parallel()

	config := FleetConfig{Points: []wire.Point{wire.AfterSend}, Kills: 2}.withDefaults()
	passing := FleetResult{config: config, Total: RelayCounts{Events: 9, Repeats: 3}, Kills: map[wire.Point]int{wire.AfterSend: 2}}
	require.NoError(t, passing.Failure())

	for _, counts := range []RelayCounts{{Lost: 1}, {Reordered: 1}, {Phantom: 1}, {Stray: 1}} {
		bad := passing
		bad.Total = counts
		require.Error(t, bad.Failure())
	}
	rare := passing
	rare.Kills = map[wire.Point]int{wire.AfterSend: 1}
	require.ErrorContains(t, rare.Failure(), "1 kills of 2")
}
