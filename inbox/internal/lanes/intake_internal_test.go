package lanes

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A quorum queue of RabbitMQ redelivers in the order of return. When messages were
// returned in the order of a map, an outage shuffled every key.
func TestWithdraw_InOrder(t *testing.T) {
	t.Parallel()

	s, direct := setup(1), &Entry{Key: 1}
	require.True(t, s.Enter(direct))
	entered := make(entries, 100)
	for i := range entered {
		entered[i] = &Entry{Key: []uint64{1, 2, 0}[i%3]}
	}
	s.enter(entered...)

	require.Equal(t, entered, s.Withdraw(s.intake, every))
	s.Leave(direct, nil)
	require.Empty(t, s.started)
	require.Empty(t, s.lanes)
}

// A yielding entry returns to its source before its successors, even while it is passed.
func TestWithdraw_NotBeforeAYieldingEntry(t *testing.T) {
	t.Parallel()

	for name, withdraw := range map[string]func(*testBundle) entries{
		"Drained": func(s *testBundle) entries { return s.Freeze(s.intake) },
		"Revoked": func(s *testBundle) entries { return s.Withdraw(s.intake, every) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			s := setup(2)
			first, next, passing := &Entry{Key: 1}, &Entry{Key: 1}, &Entry{Key: 1, Intake: s.other, Passes: true}
			s.enter(first, next)
			s.Yield(first)
			s.enter(passing)
			require.Equal(t, entries{first, passing}, s.started)

			require.Empty(t, withdraw(s))
			require.Empty(t, s.Leave(passing, nil))
			require.Len(t, first.Granted(), 1)
			require.Equal(t, entries{next}, s.Leave(first, every))
			require.Empty(t, s.lanes)
		})
	}
}

func TestFreeze_LeavesNoGap(t *testing.T) {
	t.Parallel()

	s := setup(2)
	a1, a2, b1, b2, late := &Entry{Key: 1}, &Entry{Key: 1}, &Entry{Key: 2}, &Entry{Key: 2}, &Entry{}
	s.enter(a1, a2, b1, b2, late)

	require.Equal(t, entries{late}, s.Freeze(s.intake))
	require.Equal(t, entries{b2}, s.Leave(b1, nil))
	require.Empty(t, s.Leave(a1, nil))
	require.Equal(t, entries{a1, b1, a2}, s.started, "a2 entered before b1, which has started")
}

func TestHalt_StopsOneIntake(t *testing.T) {
	t.Parallel()

	s := setup(3)
	a1, a2, b1, foreign := &Entry{Key: 1}, &Entry{Key: 1}, &Entry{Key: 2}, &Entry{Intake: s.other}
	s.enter(a1, a2, b1)
	s.Halt(s.intake)
	s.Leave(a1, nil)
	h := s.Hold(AllButTrials)
	ended, _ := s.Try(h, true)
	require.Nil(t, ended)
	s.Release(h)
	s.enter(foreign)

	require.Equal(t, entries{a1, b1, foreign}, s.started)
	require.Equal(t, entries{a2}, s.Freeze(s.intake))
}

// During a drain each ending entry searched all waiting ones. This test then took minutes.
func TestFreeze_DrainIsLinear(t *testing.T) {
	t.Parallel()

	s, backlog, last := setup(2), make(entries, 200_000), &Entry{}
	for i := range backlog {
		backlog[i] = &Entry{Key: 1}
	}
	s.enter(append(backlog, last)...)
	require.Empty(t, s.Freeze(s.intake))

	for _, e := range backlog {
		s.Leave(e, nil)
	}

	require.Len(t, s.started, len(backlog)+1)
}
