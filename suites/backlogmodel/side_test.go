package backlogmodel_test

import (
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/transports/memory"
)

// side is one of the two consumers of a comparison, with its own schema, partitions and provider.
// Only the test's goroutine uses it.
type side struct {
	t        *testing.T
	history  history
	held     inbox.HeldPolicy
	db       *inboxkit.Bundle
	provider *provider
	journal  *journal

	// Each replica has a queue. That of a spare replica stays empty.
	replicas []*inbox.Inbox
	queues   []*memory.Queue
	stops    []func()

	nextKey int

	// lateBacklog holds the number of unsent messages for each key. It is nil during the episode.
	lateBacklog []int

	// atRecovery holds the counts at the end of the episode.
	atRecovery counts
}

func newSide(t *testing.T, h history, held inbox.HeldPolicy) *side {
	s := &side{t: t, history: h, held: held, db: inboxkit.Setup(t), provider: newProvider(h), journal: newJournal()}
	s.db.Exec(t, `ALTER TABLE effects ADD COLUMN seq bigserial`)
	return s
}

// scaleTo starts replicas until n run.
func (s *side) scaleTo(n int) {
	h := s.history
	for replica := len(s.replicas); replica < n; replica++ {
		pool := s.db.NewPool(s.t, int32(h.Workers)+2)
		ledger, err := calls.New(pool, calls.Config{Schema: s.db.Schema, Logger: slog.New(slog.DiscardHandler)})
		require.NoError(s.t, err)
		in := s.db.InboxOn(s.t, pool, s.db.Schema, newHandler(h, connection{s.provider, replica}, ledger), inbox.Config{
			Held: s.held, Workers: h.Workers, MaxBatch: h.MaxBatch, MaxInFlight: h.Window, Observer: s.journal,
			// As with the defaults, the attempts of a message outlast the episode.
			QuickAttempts: quickAttempts, Retry: inbox.Retry{Attempts: 1000, Delay: 2 * hold, MaxDelay: time.Second},
		})
		queue := memory.NewQueue(fmt.Sprint("partition", replica))
		s.replicas, s.queues = append(s.replicas, in), append(s.queues, queue)
		s.stops = append(s.stops, inboxkit.Runs(s.t, in, memory.NewSource(queue)))
	}
}

func (s *side) stop() {
	for _, stop := range s.stops {
		stop()
	}
}

func (s *side) endEpisode() {
	s.atRecovery = s.count()
	s.lateBacklog = make([]int, s.history.Keys)
	for i := range s.history.LateBacklog {
		s.lateBacklog[i%s.history.Keys]++
	}
	s.provider.endEpisode()
}

// send publishes n messages, for the next keys in turn.
func (s *side) send(n int) {
	for range n {
		s.publish(s.nextKey)
		s.nextKey = (s.nextKey + 1) % s.history.Keys
	}
}

// sendLateBacklog publishes the late backlog of the keys that are due, with those keys in turn.
func (s *side) sendLateBacklog(isDue func(key int) bool) {
	for more := true; more; {
		more = false
		for key, unsent := range s.lateBacklog {
			if unsent > 0 && isDue(key) {
				s.publish(key)
				s.lateBacklog[key]--
				more = true
			}
		}
	}
}

func (s *side) publish(key int) {
	h := s.history
	id := s.journal.add(entry{key: key, isHealthy: !h.isTroubled(key), isLate: h.isTroubled(key) && s.provider.serves(key)})
	msg := inboxkit.Keyed(id, fmt.Sprint(key))
	msg.Payload = fmt.Appendf(nil, `{"Account": %d}`, h.account(key))
	require.NoError(s.t, errors.Join(s.queues[h.partition(key)].Publish(s.t.Context(), []*handler.Message{msg})...))
}
