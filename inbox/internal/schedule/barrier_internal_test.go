package schedule

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestBarrier_HoldAndWithdraw(t *testing.T) {
	t.Parallel()

	s := setup(2)
	b := s.Close(All)
	a1, a2, b1, direct := &Entry{Key: 1}, &Entry{Key: 1}, &Entry{Key: 2}, &Entry{}
	s.enter(a1, a2, b1)
	require.True(t, s.Enter(direct), "a barrier holds only entries of intakes")
	require.Empty(t, s.started)

	require.Equal(t, entries{a1}, s.Withdraw(s.intake, only(a1)))
	s.Open(b)
	require.Equal(t, entries{b1}, s.started)
	s.Leave(direct, nil)
	require.Equal(t, entries{b1, a2}, s.started)
	require.Empty(t, s.Withdraw(s.intake, every), "started entries stay")
}

// Otherwise a source that revokes and redelivers during an outage would fill the memory.
func TestBarrier_ForgetsEntriesThatLeft(t *testing.T) {
	t.Parallel()

	s := setup(4)
	for _, scope := range []Scope{Waiters, AllButTrials, All} {
		b := s.Close(scope)
		for range 3 {
			first, more := &Entry{}, &Entry{}
			s.enter(first, more)
			if scope == Waiters {
				s.WaitAt(first, b)
			}
			s.Leave(first, nil)
			s.Leave(more, nil)
			ended, _ := s.Try(b, true)
			require.Nil(t, ended)
			require.Zero(t, s.held)
			require.Nil(t, s.intake.unstarted.head)
		}
		s.Open(b)
	}
}

func TestBarrier_Waiters(t *testing.T) {
	t.Parallel()

	s := setup(1)
	b := s.Close(Waiters)
	a1, a2, free := &Entry{Key: 1}, &Entry{Key: 1}, &Entry{}
	s.enter(a1, a2, free)
	s.WaitAt(a1, b)
	s.Leave(free, nil)
	s.Open(s.Close(All))
	require.Equal(t, entries{a1, free}, s.started)
	require.Empty(t, a1.Granted(), "another barrier has opened")
	s.Open(b)
	require.Len(t, a1.Granted(), 1)
}

func TestBarrier_Try(t *testing.T) {
	t.Parallel()

	s := setup(4)
	b := s.Close(AllButTrials)
	first, second := &Entry{}, &Entry{}
	s.enter(first)
	ended, _ := s.Try(b, false)
	s.WaitAt(first, b)
	require.Len(t, ended, 1)
	require.False(t, <-ended)

	ended, arrival := s.Try(b, false)
	require.Nil(t, ended, "the only entry made the last trial")
	s.enter(second)
	<-arrival
	all := s.Close(All)
	ended, _ = s.Try(b, false)
	require.Equal(t, entries{first}, s.started, "the scope All holds trials too")
	s.Open(all)
	require.Equal(t, entries{first, second}, s.started)
	require.Empty(t, first.Granted())
	s.Leave(second, nil)
	require.True(t, <-ended)
}
