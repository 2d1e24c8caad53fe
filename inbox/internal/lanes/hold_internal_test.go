package lanes

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHold_Withdraw(t *testing.T) {
	t.Parallel()

	s := setup(2)
	h := s.Hold(All)
	a1, a2, b1, direct := &Entry{Key: 1}, &Entry{Key: 1}, &Entry{Key: 2}, &Entry{}
	s.enter(a1, a2, b1)
	require.True(t, s.Enter(direct), "a hold applies only to entries of intakes")
	require.Empty(t, s.started)

	require.Equal(t, entries{a1}, s.Withdraw(s.intake, only(a1)))
	s.Release(h)
	require.Equal(t, entries{b1}, s.started)
	s.Leave(direct, nil)
	require.Equal(t, entries{b1, a2}, s.started)
	require.Empty(t, s.Withdraw(s.intake, every), "started entries stay")
}

// Otherwise a source that revokes and redelivers during an outage would fill the memory.
func TestHold_ForgetsEntriesThatLeft(t *testing.T) {
	t.Parallel()

	s := setup(4)
	for _, scope := range []Scope{Waiters, AllButTrials, All} {
		h := s.Hold(scope)
		for range 3 {
			first, more := &Entry{}, &Entry{}
			s.enter(first, more)
			if scope == Waiters {
				s.WaitAt(first, h)
			}
			s.Leave(first, nil)
			s.Leave(more, nil)
			ended, _ := s.Try(h, true)
			require.Nil(t, ended)
			require.Zero(t, s.held)
			require.Nil(t, s.intake.unstarted.head)
		}
		s.Release(h)
	}
}

func TestHold_Waiters(t *testing.T) {
	t.Parallel()

	s := setup(1)
	h := s.Hold(Waiters)
	a1, a2, free := &Entry{Key: 1}, &Entry{Key: 1}, &Entry{}
	s.enter(a1, a2, free)
	s.WaitAt(a1, h)
	s.Leave(free, nil)
	s.Release(s.Hold(All))
	require.Equal(t, entries{a1, free}, s.started)
	require.Empty(t, a1.Granted(), "another hold has ended")
	s.Release(h)
	require.Len(t, a1.Granted(), 1)
}

func TestHold_Try(t *testing.T) {
	t.Parallel()

	s := setup(4)
	h := s.Hold(AllButTrials)
	first, second := &Entry{}, &Entry{}
	s.enter(first)
	ended, _ := s.Try(h, false)
	s.WaitAt(first, h)
	require.Len(t, ended, 1)
	require.False(t, <-ended)

	ended, arrival := s.Try(h, false)
	require.Nil(t, ended, "the only entry made the last trial")
	s.enter(second)
	<-arrival
	all := s.Hold(All)
	ended, _ = s.Try(h, false)
	require.Equal(t, entries{first}, s.started, "the scope All holds trials too")
	s.Release(all)
	require.Equal(t, entries{first, second}, s.started)
	require.Empty(t, first.Granted())
	s.Leave(second, nil)
	require.True(t, <-ended)
}
