package lanes

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// release enters the entries while the only slot is in use, then frees it for a group of at most 3.
func (s *testBundle) release(list ...*Entry) {
	s.SetGroupSize(3)
	first := &Entry{}
	s.Enter(first)
	s.enter(list...)
	s.Leave(first, nil)
}

func sharing() entries {
	return entries{{Key: 1, CanBatch: true}, {Key: 2, CanBatch: true}, {CanBatch: true}, {CanBatch: true}}
}

func TestGroup_Members(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name   string
		change func(*testBundle, entries)
		want   []int
	}{
		{name: "UpToTheSize", change: func(*testBundle, entries) {}, want: []int{0, 1, 2}},
		{name: "OneOfAKey", change: func(_ *testBundle, e entries) { e[1].Key = 1 }, want: []int{0, 2, 3}},
		{name: "OneIntake", change: func(s *testBundle, e entries) { e[2].Intake = s.other }, want: []int{0, 1, 3}},
		{name: "NoOvertaking", change: func(_ *testBundle, e entries) { e[1].CanBatch = false }, want: []int{0}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			s, e := setup(1), sharing()
			tt.change(s, e)

			s.release(e...)

			require.Len(t, s.started, len(tt.want))
			for i, n := range tt.want {
				require.Same(t, e[n], s.started[i])
				require.Equal(t, len(tt.want) > 1, e[n].Group() != nil)
			}
		})
	}
}

func TestGroup_LastMemberFreesTheSlot(t *testing.T) {
	t.Parallel()

	s, e := setup(1), sharing()
	s.release(e[:3]...)
	for _, member := range e[:2] {
		s.Rest(member)
		s.Resume(member)
	}
	require.Empty(t, e[0].Granted())

	s.Leave(e[2], nil)

	require.Len(t, e[0].Granted(), 1)
	require.Nil(t, e[0].Group(), "only the first slot is shared")
	require.Empty(t, e[1].Granted())
}

func TestGroup_TrialRunsAlone(t *testing.T) {
	t.Parallel()

	s, e := setup(1), sharing()
	hold := s.Hold(AllButTrials)
	s.release(e...)

	s.Try(hold, false)
	require.Equal(t, e[:1], s.started)

	s.Release(hold)
	s.Leave(e[0], nil)
	require.Equal(t, e, s.started)
}

// Submitted entries of different calls share a slot. Recall leaves those that have started.
func TestSubmit(t *testing.T) {
	t.Parallel()

	s, e, caller := setup(1), sharing(), &Entry{}
	s.SetGroupSize(3)
	s.Enter(caller)
	s.Submit(e[:1], s.intake.start)
	s.Submit(e[1:], s.intake.start)
	s.Leave(caller, nil)
	require.Equal(t, e[:3], s.started)

	require.Equal(t, e[3:], s.Recall(e[1:]))

	for _, member := range e[:3] {
		s.Leave(member, nil)
	}
	running, waiting := s.Counts()
	require.Zero(t, running+waiting)
}

// While a backlog supplied preferred entries, the others got every fourth slot one by one, and not as a group.
func TestGroup_BetweenPreferred(t *testing.T) {
	t.Parallel()

	s, ordinary, preferred := setup(1), sharing(), entries{{}, {}, {}, {}}
	for _, e := range preferred {
		s.Prefer(e)
	}
	s.release(append(preferred, ordinary...)...)
	for _, e := range preferred[:maxPreferred] {
		s.Leave(e, nil)
	}

	require.Len(t, ordinary[0].Group(), 3)
}

func TestGroup_SearchIsBounded(t *testing.T) {
	t.Parallel()

	for between, want := range map[int]int{maxPassedOver: 2, maxPassedOver + 1: 1} {
		s, queue := setup(1), entries{{CanBatch: true}}
		for range between {
			queue = append(queue, &Entry{Intake: s.other})
		}

		s.release(append(queue, &Entry{CanBatch: true})...)

		require.Len(t, s.started, want)
	}
}
