package blocked_test

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/outbox/internal/blame"
	"github.com/semel-go/semel/outbox/internal/blocked"
	"github.com/semel-go/semel/outbox/internal/lease"
)

var order = blocked.Aggregate{Kind: "order", ID: "1"}

func newSet() *blocked.Set {
	return blocked.NewSet(blocked.Limits{Stored: 2, Suspects: 1, AllTypes: 3})
}

func event(seq int64) blocked.Event { return blocked.Event{Aggregate: order, Seq: seq} }

// fakeRelay is a relay that owns and may retry everything, unless a field says otherwise.
type fakeRelay struct{ inMemory, lost, backsOff bool }

func (r fakeRelay) InMemory(int64) bool                    { return r.inMemory }
func (r fakeRelay) Owns(lease.ID) bool                     { return !r.lost }
func (r fakeRelay) MayRetry(blocked.Event, time.Time) bool { return !r.lost && !r.backsOff }

// suspectHistory returns the history of an event whose failure may be an outage.
func suspectHistory() *blame.History {
	var j blame.Judge
	h := &blame.History{}
	j.Decide(h, blame.Failure{Err: errors.New("timeout"), Ticket: j.Ticket(), ClaimsOutage: true}, blame.Retries{}, time.Now())
	return h
}

func TestSet_LifeOfAStoredBlock(t *testing.T) {
	t.Parallel()

	s, head, now := newSet(), event(5), time.Now()
	require.Equal(t, 1, s.Fail(head, &blame.History{}))
	require.False(t, s.Holds(order, 4))
	require.True(t, s.Holds(order, 5))
	require.False(t, s.Holds(blocked.Aggregate{Kind: "order", ID: "2"}, 6))
	require.Zero(t, s.Due(now, fakeRelay{}), "the failure is not yet recorded")

	due := now.Add(time.Second)
	s.SetRetry(head, 1, due)
	require.Equal(t, blocked.Due{Next: due}, s.Due(now, fakeRelay{}))
	require.Zero(t, s.Due(due, fakeRelay{inMemory: true}))
	require.Zero(t, s.Due(due, fakeRelay{backsOff: true}))
	require.Equal(t, blocked.Due{Retries: []blocked.Event{head}}, s.Due(due, fakeRelay{}))

	require.Equal(t, 2, s.Fail(head, &blame.History{}))
	s.Quarantine(head, 2)
	require.Zero(t, s.Due(now.Add(time.Hour), fakeRelay{}))

	s.Release(event(4))
	require.Empty(t, s.TakeReleased(), "only the head ends its block")
	s.Release(head)
	require.True(t, s.Holds(order, 6), "a read may be in progress")
	require.Equal(t, []blocked.Event{head}, s.TakeReleased())
	require.False(t, s.Holds(order, 6))
}

func TestSet_Suspects(t *testing.T) {
	t.Parallel()

	s, h, now := newSet(), suspectHistory(), time.Now()
	other := blocked.Event{Aggregate: blocked.Aggregate{Kind: "order", ID: "2"}, Seq: 6}
	require.True(t, s.Suspect(event(5), h, now))
	require.False(t, s.Suspect(other, suspectHistory(), now), "the type has no room")
	require.False(t, s.Holds(other.Aggregate, 6))

	require.Len(t, s.Due(now, fakeRelay{inMemory: true}).Sending["order"], 1)
	require.Equal(t, []blocked.Suspect{{Head: event(5), History: h}}, s.Due(now, fakeRelay{}).Suspects["order"])

	s.Due(now, fakeRelay{lost: true})
	s.Recount()
	require.True(t, s.Suspect(other, suspectHistory(), now), "a suspect of a lost lease takes no room")
}

func TestSet_Merge(t *testing.T) {
	t.Parallel()

	const none = 0
	stored := func(s *blocked.Set) { s.Fail(event(5), &blame.History{}) }
	transient := func(s *blocked.Set) { s.Suspect(event(5), suspectHistory(), time.Now()) }
	tests := []struct {
		name                           string
		before                         func(*blocked.Set)
		row                            int64 // row is the seq of the blocking row.
		inMemory, incomplete, notOwned bool
		wantHead                       int64
		wantEnded                      bool
	}{
		{name: "Parked", before: func(*blocked.Set) {}, row: 5, wantHead: 5},
		{name: "LeaseLostMeanwhile", before: func(*blocked.Set) {}, row: 5, notOwned: true, wantHead: none},
		{name: "Unchanged", before: stored, row: 5, wantHead: 5},
		{name: "Discarded", before: stored, wantHead: none, wantEnded: true},
		{name: "DiscardedBeforeAParkedEvent", before: stored, row: 9, wantHead: 9, wantEnded: true},
		{name: "EarlierEventParked", before: stored, row: 3, wantHead: 3},
		{name: "NotAllRowsRead", before: stored, incomplete: true, wantHead: none},
		{name: "OtherLease", before: stored, notOwned: true, wantHead: 5},
		{name: "FailureNotYetWritten", before: stored, inMemory: true, wantHead: 5},
		{name: "FailureNotYetWrittenBeforeAParkedEvent", before: stored, inMemory: true, row: 9, wantHead: 5},
		{name: "TransientHasNoRow", before: transient, wantHead: 5},
		{name: "TransientBeforeAParkedEvent", before: transient, row: 9, wantHead: 5},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			s := newSet()
			tt.before(s)
			rows := blocked.Rows{Leases: lease.SetOf(0), Incomplete: map[string]bool{}}
			if tt.incomplete {
				rows.Incomplete[order.Kind] = true
			}
			if tt.notOwned {
				rows.Leases = lease.SetOf(4)
			}
			if tt.row != none {
				rows.ByAggregate = map[blocked.Aggregate]blocked.Row{order: {Head: event(tt.row)}}
			}

			ended := s.Merge(rows, fakeRelay{inMemory: tt.inMemory}.InMemory)

			s.Recount()
			require.Equal(t, tt.incomplete, s.Stops(order.Kind))
			require.Equal(t, tt.wantHead != none, s.Holds(order, 100))
			require.Equal(t, tt.wantHead != none, s.IsHead(event(tt.wantHead)))
			if tt.wantEnded {
				require.Equal(t, []blocked.Event{event(5)}, ended)
			} else {
				require.Empty(t, ended)
			}
		})
	}
}

func TestSet_MergeKeepsTheHistory(t *testing.T) {
	t.Parallel()

	s, h, retry := newSet(), &blame.History{}, event(5)
	retry.Retry = true
	s.Fail(event(5), h)

	s.Merge(blocked.Rows{Leases: lease.SetOf(0), ByAggregate: map[blocked.Aggregate]blocked.Row{order: {Head: event(5)}}}, fakeRelay{}.InMemory)

	require.Same(t, h, s.HistoryOf(retry))
}

// Many types have a few blocks each. Together they keep to one bound, and a type without failures continues.
func TestSet_LimitsOverAllTypes(t *testing.T) {
	t.Parallel()

	s, kinds := newSet(), []string{"a", "b", "c"}
	of := func(kind, id string) blocked.Event {
		return blocked.Event{Aggregate: blocked.Aggregate{Kind: kind, ID: id}}
	}
	for _, kind := range kinds {
		require.True(t, s.Suspect(of(kind, "suspect"), suspectHistory(), time.Now()))
		stopped, _ := s.Recount()
		require.Empty(t, stopped)
		s.Fail(of(kind, "failed"), nil)
	}

	stopped, _ := s.Recount()
	require.ElementsMatch(t, kinds, stopped)
	require.False(t, s.Stops("d"))
	require.False(t, s.HasRoomForSuspect("d"))
	require.Zero(t, s.RoomForRows(lease.SetOf(4)))

	s.Forget(lease.SetOf(0))
	_, resumed := s.Recount()
	require.ElementsMatch(t, kinds, resumed)
}
