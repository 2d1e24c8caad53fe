package poller

import (
	"context"
	"strconv"
	"sync"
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
	"github.com/semel-go/semel/internal/testkit/services"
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

func (s *stepped) offer(id, key string) *stored.Offer { return s.queue.Offer(newRow(id, key)) }

func idOf(id string) (hash dedup.ID) {
	copy(hash[:], id)
	return hash
}

// newRow returns a message whose payload is its id.
func newRow(id, key string) *stored.NewRow {
	return &stored.NewRow{
		Claim: dedup.Entry{MessageID: idOf(id)}, Message: &handler.Message{ID: id, Key: []byte(key)}, Payload: msgrow.Payload{Bytes: []byte(id)},
	}
}

// insert stores a message, and returns its row if that has got the offered lease.
func (s *stepped) insert(t *testing.T, id, key string, offer *stored.Offer) *stored.Row {
	t.Helper()
	row := newRow(id, key)
	claimed, leased, err := s.queue.Rows.ClaimAndPut(t.Context(), s.db.Pool, row, offer, dedup.NewLimits(time.Minute, time.Minute), new(durable.Server))
	require.NoError(t, err)
	require.True(t, claimed)
	return leased
}

func (s *stepped) handOver(t *testing.T, id, key string) {
	t.Helper()
	offer := s.offer(id, key)
	require.NotNil(t, offer, id)
	offer.End(t.Context(), s.insert(t, id, key, offer), false)
}

func (s *stepped) exec(t *testing.T, sql string) {
	t.Helper()
	_, err := s.db.Pool.Exec(t.Context(), sql)
	require.NoError(t, err)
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

// An INSERT's answer is slow. Meanwhile its sender gets "duplicate" from another process, and sends the next
// message of the key, which a poll takes. The order must hold, and no message may wait for that answer.
func TestHandoff_SlowAnswer(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name                string
		commits, isAnswered bool
		want                []string
	}{
		{name: "Committed", commits: true, isAnswered: true, want: []string{"first", "second", "other", "third"}},
		{name: "CommittedInDoubt", commits: true, want: []string{"first", "second", "other", "third"}},
		{name: "RolledBack", isAnswered: true, want: []string{"second", "other", "third"}},
		{name: "RolledBackInDoubt", want: []string{"second", "other", "third"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			s := newStepped(t, 16)
			offer := s.offer("first", "a")
			var leased *stored.Row
			if tt.commits {
				leased = s.insert(t, "first", "a", offer)
			}
			require.Nil(t, s.offer("second", "a"), "a key has one offer at a time")
			s.insert(t, "second", "a", nil)
			s.insert(t, "other", "b", nil)
			s.step(t)
			s.step(t)
			require.Equal(t, tt.want[:len(tt.want)-1], s.enqueued, "before the answer")
			s.insert(t, "third", "a", nil)

			if tt.isAnswered {
				offer.End(t.Context(), leased, false)
			} else {
				offer.End(t.Context(), nil, true)
			}
			s.step(t)
			s.step(t)

			require.Equal(t, tt.want, s.enqueued)
			require.Zero(t, s.handoff.bytes)
		})
	}
}

// A poll takes a row of a key whose INSERT has not committed yet. That INSERT then leases its row, which the
// next message of the key must not pass, whether the answer arrives before that poll or after it.
func TestHandoff_CommitAfterRevocation(t *testing.T) {
	t.Parallel()

	for name, isAnswered := range map[string]bool{"Answered": true, "Unanswered": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			s := newStepped(t, 16)
			offer := s.offer("slow", "a")
			s.insert(t, "earlier", "a", nil)
			s.step(t)
			s.exec(t, `DELETE FROM inbox_messages`) // the handler is done
			leased := s.insert(t, "slow", "a", offer)
			require.NotNil(t, leased)
			s.insert(t, "later", "a", nil)

			if isAnswered {
				offer.End(t.Context(), leased, false)
			}
			s.step(t)
			s.step(t)

			require.Equal(t, []string{"earlier", "slow", "later"}, s.enqueued)
		})
	}
}

// The answer to a revoked offer arrives when the poller has released its row, but has not taken it again.
// Another process may have that row by now, so the poller must not deliver it under the old lease.
func TestHandoff_AnswerAfterRelease(t *testing.T) {
	t.Parallel()

	s := newStepped(t, 16)
	offer := s.offer("first", "a")
	leased := s.insert(t, "first", "a", offer)
	s.insert(t, "second", "a", nil)
	s.step(t)
	s.requireReady(t, 1)

	offer.End(t.Context(), leased, false)
	s.step(t)

	require.NotContains(t, s.enqueued, "first")
	require.Empty(t, s.handoff.doubted, "the INSERT was answered, so one poll ends the doubt")
}

// On a busy key, polls often revoke an offer. That must not cost other keys their handoff, or delay a shutdown.
func TestHandoff_BusyKey(t *testing.T) {
	t.Parallel()

	s := newStepped(t, 16)
	s.handoff.patience = time.Minute
	s.insert(t, "first", "a", nil)
	offer := s.offer("second", "a")
	s.step(t)
	offer.End(t.Context(), s.insert(t, "second", "a", offer), false)
	ended, end := context.WithCancel(t.Context())
	end()

	s.handOver(t, "other", "b")
	began := time.Now()
	s.stopHandoff(ended)

	require.Less(t, time.Since(began), s.handoff.patience)
}

// A poll has let go of a row, whose release then fails once. The next row of its key must not pass it.
func TestHandoff_LetGoKeepsItsPlace(t *testing.T) {
	t.Parallel()

	s := newStepped(t, 16)
	offer := s.offer("first", "a")
	s.insert(t, "first", "a", offer)
	s.insert(t, "second", "a", nil)
	s.step(t)
	s.insert(t, "third", "a", nil)
	s.exec(t, `CREATE SEQUENCE releases;
		ALTER TABLE inbox_messages ADD CHECK (lease_owner IS NOT NULL OR nextval('releases') > 1) NOT VALID`)

	s.step(t)
	s.step(t)

	require.Equal(t, []string{"first", "second", "third"}, s.enqueued)
}

// The statement that releases a revoked row fails. The next row of its key must not pass it.
func TestHandoff_ReleaseFails(t *testing.T) {
	t.Parallel()

	s := newStepped(t, 16)
	offer := s.offer("first", "a")
	leased := s.insert(t, "first", "a", offer)
	s.insert(t, "second", "a", nil)
	s.exec(t, `ALTER TABLE inbox_messages ADD CONSTRAINT no_release CHECK (lease_owner IS NOT NULL) NOT VALID`)

	_, ok := s.poll(t.Context(), s.reserveForPoll())
	require.False(t, ok, "the next poll waits for the backoff")
	offer.End(t.Context(), leased, false)
	_, ok = s.poll(t.Context(), s.reserveForPoll())
	require.False(t, ok, "the doubt outlasts a failure")
	s.exec(t, `ALTER TABLE inbox_messages DROP CONSTRAINT no_release`)
	s.step(t)
	s.step(t)

	require.Equal(t, []string{"first", "second"}, s.enqueued)
}

// A caller gives up on its INSERT, which commits only after the next poll. Its row has a lease that no process
// renews, and the next message of its key must not pass it.
func TestHandoff_LateCommit(t *testing.T) {
	t.Parallel()

	s := newStepped(t, 16)
	offer := s.offer("first", "a")
	offer.End(t.Context(), nil, true)
	s.step(t)
	require.NotNil(t, s.insert(t, "first", "a", offer))
	s.insert(t, "second", "a", nil)

	require.Zero(t, s.step(t), "the next poll follows at once")
	require.Nil(t, s.offer("during the doubt", "a"))
	s.step(t)

	require.Equal(t, []string{"first", "second"}, s.enqueued)
	require.False(t, s.held[idOf("first")].Abandoned, "it counts as no crash")
	require.NotNil(t, s.offer("after the doubt", "a"))
}

// The INSERT without an answer never commits. The doubt ends with the lease that it could have given.
func TestHandoff_DoubtEnds(t *testing.T) {
	t.Parallel()

	s := newStepped(t, 16)
	s.queue.Terms.First = time.Nanosecond
	s.offer("rolled back", "a").End(t.Context(), nil, true)
	require.Nil(t, s.offer("rolled back", "a"))

	s.step(t)

	require.NotNil(t, s.offer("rolled back", "a"))
}

// The poller is paused for longer than a doubt lasts. Its next poll must still look for the doubted row.
func TestHandoff_DoubtWithoutAPoll(t *testing.T) {
	t.Parallel()

	s := newStepped(t, 16)
	offer := s.offer("first", "a")
	s.insert(t, "first", "a", offer)
	s.queue.Terms.First = time.Nanosecond
	offer.End(t.Context(), nil, true)
	s.insert(t, "second", "a", nil)

	s.step(t)
	s.step(t)

	require.Equal(t, []string{"first", "second"}, s.enqueued)
}

// The store of a copy gets no answer while the poller holds the original. That row must keep its lease,
// while the offer is revoked and after its end.
func TestHandoff_CopyInDoubt(t *testing.T) {
	t.Parallel()

	s := newStepped(t, 16)
	s.handOver(t, "original", "a")
	offer := s.offer("original", "a")
	s.insert(t, "next", "a", nil)

	s.step(t)
	offer.End(t.Context(), nil, true)
	s.step(t)
	s.step(t)

	require.Equal(t, []string{"original", "next"}, s.enqueued)
}

// An INSERT waits for a standby until its lease is over, and a poll finds the row before the caller hands it over.
func TestHandoff_LeaseExpiredMeanwhile(t *testing.T) {
	t.Parallel()

	s := newStepped(t, 16)
	offer := s.offer("slow", "") // a key would make the poll revoke the offer
	offer.Terms.First = -time.Hour
	leased := s.insert(t, "slow", "", offer)
	s.step(t)

	offer.End(t.Context(), leased, false)
	s.step(t)

	require.Equal(t, []string{"slow"}, s.enqueued)
}

// At the poller's end, rows are in each stage of a handoff. Another process can take them all at once.
func TestHandoff_Shutdown(t *testing.T) {
	t.Parallel()

	s := newStepped(t, 16)
	late, doubted := s.offer("late", "b"), s.offer("doubted", "c")
	s.insert(t, "doubted", "c", doubted)
	s.handOver(t, "before", "a")
	doubted.End(t.Context(), nil, true)
	ended, end := context.WithCancel(t.Context())
	end()

	s.Run(ended, s) // gives up on the open offer
	late.End(ended, s.insert(t, "late", "", late), false)

	require.Empty(t, s.enqueued)
	require.Nil(t, s.offer("later", ""))
	s.requireReady(t, 3)
}

// The answer to a revoked offer arrives during a shutdown, while its row is in the engine under a new lease.
func TestHandoff_AnswerDuringTheDrain(t *testing.T) {
	t.Parallel()

	s := newStepped(t, 16)
	s.handoff.patience = 0
	offer := s.offer("first", "a")
	leased := s.insert(t, "first", "a", offer)
	s.insert(t, "second", "a", nil)
	s.step(t)
	s.step(t)
	ended, end := context.WithCancel(t.Context())
	end()
	s.stopHandoff(ended)

	offer.End(ended, leased, false)

	s.requireReady(t, 0)
}

// Work and Store share a context, whose end cancels an INSERT that still commits. Its row kept its lease, so
// after a restart the next message of its key ran first.
func TestHandoff_DoubtAtShutdown(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	s := newStepped(t, 16)
	s.handoff.patience = 5 * time.Second // enough for a busy machine
	offer := s.offer("first", "a")
	ended, end := context.WithCancel(t.Context())
	end()
	var running sync.WaitGroup
	running.Go(func() { s.Run(ended, s) })

	time.Sleep(50 * time.Millisecond)
	offer.End(ended, nil, true)
	time.Sleep(50 * time.Millisecond)
	s.insert(t, "first", "a", offer)
	running.Wait()

	s.requireReady(t, 1)
}

// requireReady requires that another poller can take n rows at once, and suspects none of a crash.
func (s *stepped) requireReady(t *testing.T, n int) {
	t.Helper()
	rows, _, err := s.queue.Rows.Take(t.Context(), s.db.Pool, stored.NewOwner(), defaultTerms(), 10, 1<<20)
	require.NoError(t, err)
	require.Len(t, rows, n)
	for _, row := range rows {
		require.False(t, row.Abandoned)
	}
}

func TestHandoff_Limits(t *testing.T) {
	t.Parallel()

	// countOffers asks for more offers than any limit allows, and leaves them open.
	countOffers := func(s *stepped, size int) (n int) {
		row := newRow("keyless", "")
		row.Payload.Bytes = make([]byte, size)
		for range 100 {
			if s.queue.Offer(row) != nil {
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
