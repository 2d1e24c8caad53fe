package poller

import (
	"context"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/stored"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/testkit/pgtest"
)

// stepped is a poller that allows handoffs, and polls only when the test says so. It is its own sink.
type stepped struct {
	*Poller
	db *pgtest.DB

	isFull   bool
	enqueued []string
}

func newStepped(t *testing.T, workAhead int) *stepped {
	t.Helper()
	s := &stepped{db: pgtest.New(t)}
	queue := queueOn(s.db)
	queue.WorkAhead = workAhead
	s.Poller = newPoller(queue)
	s.sink = s
	queue.running.Store(s.Poller)
	s.allowHandoff(true)
	return s
}

func (s *stepped) HasRoom(int) bool           { return !s.isFull }
func (*stepped) BeforePoll(context.Context)   {}
func (*stepped) Taken(context.Context, int)   {}
func (*stepped) Dispatch()                    {}
func (*stepped) NoticeOutage(context.Context) {}

func (s *stepped) Enqueue(_ context.Context, d *handler.Delivery, _ *stored.Row, _ *dlq.Letter) error {
	s.enqueued = append(s.enqueued, d.Message.ID)
	return nil
}

func (s *stepped) offer(id string) *stored.Offer { return s.queue.Offer(idOf(id), len(id)) }

func idOf(id string) (hash dedup.ID) {
	copy(hash[:], id)
	return hash
}

// insert stores a message whose payload is its id, and returns its row if that has got the offered lease.
func (s *stepped) insert(t *testing.T, id, key string, offer *stored.Offer) *stored.Row {
	t.Helper()
	row := &stored.NewRow{
		Claim: dedup.Entry{MessageID: idOf(id)}, Message: &handler.Message{ID: id, Key: []byte(key)}, Payload: msgrow.Payload{Bytes: []byte(id)},
	}
	claimed, leased, err := s.queue.Rows.ClaimAndPut(t.Context(), s.db.Pool, row, offer, dedup.NewLimits(time.Minute, time.Minute), new(durable.Server))
	require.NoError(t, err)
	require.True(t, claimed)
	return leased
}

func (s *stepped) handOver(t *testing.T, id, key string) {
	t.Helper()
	offer := s.offer(id)
	require.NotNil(t, offer, id)
	offer.End(t.Context(), s.insert(t, id, key, offer), false)
}

func (s *stepped) step(t *testing.T) (next time.Duration) {
	t.Helper()
	next, ok := s.poll(t.Context(), s.reserveForPoll())
	require.True(t, ok)
	return next
}

// A row is handed over, and a poll takes the next row of its key before the poller has delivered the first.
func TestHandoff_PrecedesAPoll(t *testing.T) {
	t.Parallel()

	s := newStepped(t, 16)
	s.handOver(t, "first", "a")
	s.insert(t, "second", "a", nil)

	s.step(t)

	require.Equal(t, []string{"first", "second"}, s.enqueued)
	require.Zero(t, s.handoff.bytes)
}

// A caller gives up on its INSERT, which commits only after the next poll. Its row has a lease that no process
// renews, and the next message of its key must not pass it.
func TestHandoff_LateCommit(t *testing.T) {
	t.Parallel()

	s := newStepped(t, 16)
	offer := s.offer("first")
	offer.End(t.Context(), nil, true)
	s.step(t)
	require.NotNil(t, s.insert(t, "first", "a", offer))
	s.insert(t, "second", "a", nil)

	require.Zero(t, s.step(t), "the next poll follows at once")
	require.Nil(t, s.offer("during the doubt"))
	s.step(t)

	require.Equal(t, []string{"first", "second"}, s.enqueued)
	require.False(t, s.held[idOf("first")].Abandoned, "it counts as no crash")
	require.NotNil(t, s.offer("after the doubt"))
}

// The INSERT without an answer never commits. The doubt ends with the lease that it could have given.
func TestHandoff_DoubtEnds(t *testing.T) {
	t.Parallel()

	s := newStepped(t, 16)
	s.queue.Terms.First = time.Nanosecond
	s.offer("rolled back").End(t.Context(), nil, true)
	require.Nil(t, s.offer("next"))

	s.step(t)

	require.NotNil(t, s.offer("next"))
}

// The store of a copy gets no answer while the poller holds the original. That row must keep its lease.
func TestHandoff_CopyInDoubt(t *testing.T) {
	t.Parallel()

	s := newStepped(t, 16)
	s.handOver(t, "original", "a")
	s.offer("original").End(t.Context(), nil, true)

	s.step(t)
	s.step(t)

	require.Equal(t, []string{"original"}, s.enqueued)
}

// An INSERT waits for a standby until its lease is over, and a poll finds the row before the caller hands it over.
func TestHandoff_LeaseExpiredMeanwhile(t *testing.T) {
	t.Parallel()

	s := newStepped(t, 16)
	offer := s.offer("slow")
	offer.Terms.First = -time.Hour
	leased := s.insert(t, "slow", "a", offer)
	s.step(t)

	offer.End(t.Context(), leased, false)
	s.step(t)

	require.Equal(t, []string{"slow"}, s.enqueued)
}

// Rows are handed over just before and just after the poller's end. Another process can take both at once.
func TestHandoff_Shutdown(t *testing.T) {
	t.Parallel()

	s := newStepped(t, 16)
	s.handOver(t, "before", "a")
	offer := s.offer("after")
	ended, end := context.WithCancel(t.Context())
	end()

	s.Run(ended, s) // does not wait for the open offer
	offer.End(ended, s.insert(t, "after", "b", offer), false)

	require.Empty(t, s.enqueued)
	require.Nil(t, s.offer("later"))
	rows, _, err := s.queue.Rows.Take(t.Context(), s.db.Pool, stored.NewOwner(), defaultTerms(), 10, 1<<20)
	require.NoError(t, err)
	require.Len(t, rows, 2)
	require.False(t, rows[0].Abandoned || rows[1].Abandoned)
}

func TestHandoff_Limits(t *testing.T) {
	t.Parallel()

	// countOffers asks for more offers than any limit allows, and leaves them open.
	countOffers := func(s *stepped, size int) (n int) {
		for range 100 {
			if s.queue.Offer(dedup.ID{}, size) != nil {
				n++
			}
		}
		return n
	}
	t.Run("OpenOffersLeaveRoomForPolls", func(t *testing.T) {
		t.Parallel()

		s := newStepped(t, 16)

		require.Equal(t, 8, countOffers(s, 1))
		require.Equal(t, 8, s.room())
	})
	t.Run("HeldRows", func(t *testing.T) {
		t.Parallel()

		s := newStepped(t, 16)
		for i := range 13 {
			s.handOver(t, strconv.Itoa(i), "")
		}

		require.Equal(t, 3, countOffers(s, 1))
	})
	t.Run("DuringAPoll", func(t *testing.T) {
		t.Parallel()

		s := newStepped(t, 16)
		require.Equal(t, 16, s.reserveForPoll(), "a process that stores nothing polls for all of its room")
		require.Zero(t, countOffers(s, 1))
		s.hold(nil)
		for i := range 10 {
			s.handOver(t, strconv.Itoa(i), "")
		}

		require.Equal(t, 3, s.reserveForPoll())
		require.Equal(t, 3, countOffers(s, 1))
	})
	t.Run("Bytes", func(t *testing.T) {
		t.Parallel()

		s := newStepped(t, 16)

		require.Zero(t, countOffers(s, s.queue.MaxInFlightBytes+1))
		require.Equal(t, 3, countOffers(s, s.queue.MaxInFlightBytes/3))
	})
	t.Run("EngineIsFull", func(t *testing.T) {
		t.Parallel()

		s := newStepped(t, 16)
		s.isFull = true

		require.Zero(t, countOffers(s, 1))
	})
	t.Run("Paused", func(t *testing.T) {
		t.Parallel()

		s := newStepped(t, 16)
		s.Pause()

		require.Zero(t, countOffers(s, 1))
	})
}
