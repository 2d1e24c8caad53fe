package lanes

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

type entries = []*Entry

// testBundle records the order in which entries start.
type testBundle struct {
	*Dispatcher
	intake, other *Intake
	started       entries
}

func setup(slots int) *testBundle {
	s := &testBundle{Dispatcher: New(slots)}
	start := func(e *Entry) {
		s.started = append(s.started, e)
		if e.Group() != nil {
			s.started = append(s.started, e.Group()[1:]...)
		}
	}
	s.intake, s.other = NewIntake(start), NewIntake(start)
	return s
}

func (s *testBundle) enter(list ...*Entry) {
	for _, e := range list {
		e.Intake = cmp.Or(e.Intake, s.intake)
		s.Enter(e)
	}
}

func only(e *Entry) func(*Entry) bool { return func(other *Entry) bool { return other == e } }

func every(*Entry) bool { return true }

func TestDispatcher_OneOfAKeyAtATime(t *testing.T) {
	t.Parallel()

	s := setup(4)
	a1, a2, b1, free := &Entry{Key: 1}, &Entry{Key: 1}, &Entry{Key: 2}, &Entry{}
	s.enter(a1, a2, b1, free)
	require.Equal(t, entries{a1, b1, free}, s.started)

	s.Leave(b1, nil)
	require.Len(t, s.started, 3, "a2 waits for a1, not for a slot")

	s.Leave(a1, nil)
	require.Equal(t, a2, s.started[3])
	s.Leave(a2, nil)
	s.Leave(free, nil)
	require.Empty(t, s.lanes, "an empty lane is deleted")
}

func TestDispatcher_OldestFirst(t *testing.T) {
	t.Parallel()

	s := setup(1)
	queue := entries{{}, {Key: 1}, {}, {Key: 2}}
	for _, e := range queue {
		s.enter(e)
	}
	for i, e := range queue {
		require.Equal(t, queue[:i+1], s.started)
		s.Leave(e, nil)
	}
}

func TestDispatcher_RestKeepsTheLaneAndFreesTheSlot(t *testing.T) {
	t.Parallel()

	s := setup(1)
	a1, a2, b1 := &Entry{Key: 1}, &Entry{Key: 1}, &Entry{Key: 2}
	s.enter(a1)
	s.enter(a2)
	s.enter(b1)

	s.Rest(a1)
	require.Equal(t, entries{a1, b1}, s.started, "b1 has the slot; a2 still waits for its key")

	s.Leave(b1, nil)
	require.Len(t, s.started, 2)
	s.Resume(a1)
	require.Len(t, a1.Granted(), 1)
	s.Leave(a1, nil)
	require.Equal(t, a2, s.started[2])
}

// A yielding entry lets queued and arriving entries with Passes go first, and no others.
func TestDispatcher_Yield(t *testing.T) {
	t.Parallel()

	s := setup(1)
	a1, a2, a3 := &Entry{Key: 1}, &Entry{Key: 1}, &Entry{Key: 1}
	stored1, stored2 := &Entry{Key: 1, Passes: true}, &Entry{Key: 1, Passes: true}
	s.enter(a1, a2, stored1)

	s.Yield(a1)
	require.Equal(t, entries{a1, stored1}, s.started, "a queued entry passes")
	s.enter(a3)
	s.Resume(a1) // its delay has ended, but stored1 still runs
	require.Empty(t, a1.Granted())
	s.Leave(stored1, nil)
	require.Len(t, a1.Granted(), 1, "a1 runs next")
	<-a1.Granted()

	s.Yield(a1)
	require.Len(t, s.started, 2, "no entry with Passes is queued")
	s.enter(stored2)
	require.Equal(t, entries{a1, stored1, stored2}, s.started, "an arriving entry passes")
	require.Empty(t, s.Withdraw(s.intake, only(stored2)))
	s.Leave(a1, nil) // a drain removes it while it is passed
	s.Leave(stored2, nil)
	s.Leave(a2, nil)
	s.Leave(a3, nil)
	require.Equal(t, entries{a1, stored1, stored2, a2, a3}, s.started)
	running, waiting := s.Counts()
	require.Zero(t, running+waiting)
}

func TestDispatcher_Withdraw(t *testing.T) {
	t.Parallel()

	s := setup(1)
	a1, a2, a3 := &Entry{Key: 1}, &Entry{Key: 1}, &Entry{Key: 1}
	s.enter(a1, a2, a3)
	require.Empty(t, s.Withdraw(s.intake, only(a1)), "a running entry is not withdrawn")
	require.Equal(t, entries{a2}, s.Withdraw(s.intake, only(a2)))
	s.Leave(a2, nil) // already withdrawn: no effect
	s.Leave(a1, nil)
	require.Equal(t, entries{a1, a3}, s.started)
	running, waiting := s.Counts()
	require.Equal(t, 1, running)
	require.Zero(t, waiting)
}

// In any sequence of operations the slots are respected, each key runs alone and in
// order, and every entry either starts or is withdrawn.
func TestDispatcher_RandomWalk(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for seed := range services.Size[uint64](5, 50) {
		const slots = 3
		var (
			rng, d             = rand.New(rand.NewPCG(seed, 1)), New(slots)
			live               entries
			holds              []*Hold
			position, last     = map[*Entry]int{}, map[uint64]int{}
			started, withdrawn int
		)
		start := func(e *Entry) {
			require.Empty(t, holds, "seed %d", seed)
			live, started = append(live, e), started+1
			if e.Key != 0 {
				require.Greater(t, position[e], last[e.Key], "seed %d", seed)
				last[e.Key] = position[e]
			}
		}
		leave := func(i int) {
			e := live[i]
			live = slices.Delete(live, i, i+1)
			d.Leave(e, nil)
		}
		release := func() {
			for len(holds) > 0 {
				h := holds[0]
				holds = holds[1:]
				d.Release(h)
			}
		}
		intakes := []*Intake{NewIntake(start), NewIntake(start)}
		for step := range 2000 {
			require.LessOrEqual(t, len(live), slots)
			busy := map[uint64]bool{}
			for _, e := range live {
				require.False(t, e.Key != 0 && busy[e.Key], "seed %d: two of key %d", seed, e.Key)
				busy[e.Key] = true
			}
			switch op := rng.IntN(10); {
			case op < 5 && step < 1500:
				e := &Entry{Intake: intakes[rng.IntN(2)], Key: rng.Uint64N(4)}
				position[e] = step + 1
				d.Enter(e)
			case op == 5:
				holds = append(holds, d.Hold([]Scope{All, AllButTrials}[rng.IntN(2)]))
			case op == 6:
				release()
			case op == 7 && step%10 == 0:
				withdrawn += len(d.Withdraw(intakes[rng.IntN(2)], func(*Entry) bool { return rng.IntN(2) == 0 }))
			case len(live) > 0:
				leave(rng.IntN(len(live)))
			}
		}
		for release(); len(live) > 0; {
			leave(0)
		}
		running, waiting := d.Counts()
		require.Zero(t, running+waiting, "seed %d", seed)
		require.Len(t, position, started+withdrawn, "seed %d", seed)
		require.Empty(t, d.lanes)
	}
}

// Many backlogs supply preferred entries without end. The other entries still get slots.
func TestDispatcher_PreferredLeaveSlots(t *testing.T) {
	t.Parallel()

	s := setup(1)
	first, ordinary, preferred := &Entry{}, &Entry{}, entries{{}, {}, {}, {}, {}}
	s.enter(first, ordinary)
	for _, e := range preferred {
		s.Prefer(e)
		s.enter(e)
	}
	for i := range 1 + len(preferred) {
		s.Leave(s.started[i], nil)
	}

	require.True(t, slices.Equal(slices.Concat(entries{first}, preferred[:3], entries{ordinary}, preferred[3:]), s.started))
}

// A delivery steps aside for its backlog. Rows and callers pass it, but later deliveries do not.
func TestDispatcher_StepAside(t *testing.T) {
	t.Parallel()

	s := setup(4)
	first, second, caller := &Entry{Key: 1}, &Entry{Key: 1}, &Entry{Key: 1}
	rows := entries{{Key: 1, Passes: true}, {Key: 1, Passes: true}, {Key: 1, Passes: true}}
	s.enter(first, second, rows[0])

	s.StepAside(first)
	s.Leave(rows[0], nil)
	require.True(t, s.Enter(caller))
	s.enter(rows[1])
	s.Resume(first)
	s.enter(rows[2])
	s.Leave(caller, nil)
	require.Empty(t, first.Granted(), "a row of its key runs")

	s.Leave(rows[1], nil)
	require.Len(t, first.Granted(), 1)
	s.Leave(first, nil)
	s.Leave(second, nil)
	require.True(t, slices.Equal(entries{first, rows[0], rows[1], second, rows[2]}, s.started))
	require.Empty(t, s.aside)
}
