package backlogs

import (
	"context"
	"time"

	"github.com/semel-go/semel/internal/provider/request"
)

// A backlog under MaxRate takes only as many messages as the rate has invited. Any others would be rejected again:
// see [request.Schedule]. The questions have a loop of their own, so that one without a result costs no poll.

// maxInviteDelay is the longest time between two questions of a backlog. Under a low rate, a promised turn
// may become free again.
const maxInviteDelay = 5 * time.Second

// question asks the rate of a backlog for at most n invitations.
type question struct {
	backlog *backlog
	quota   *request.Quota
	n       int
}

// Invite asks for the invitations of all backlogs, and wakes the poller for each, until ctx ends.
func (t *Tracker) Invite(ctx context.Context) {
	for ctx.Err() == nil {
		questions, next := t.scheduler.questions()
		for _, q := range questions {
			invited, turn, err := q.quota.Schedule.Invite(ctx, q.quota.Name, q.n)
			askIn := min(turn.AskIn(), maxInviteDelay)
			if err != nil { // let one message run, whose request then reports the error
				invited, askIn = 1, retryDelay
			}
			t.scheduler.noteInvited(q.backlog, invited, askIn)
			if invited > 0 {
				t.wakePoller()
			}
		}
		if len(questions) == 0 {
			select {
			case <-next:
			case <-t.scheduler.changed:
			case <-ctx.Done():
			}
		}
	}
}

// questions returns the questions that are due. next fires when a further one is, and is nil if none is planned.
func (s *scheduler) questions() (due []question, next <-chan time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var soonest time.Duration
	now := time.Now()
	for _, bl := range s.byName {
		if !bl.awaitsInvitation() {
			continue
		}
		switch room, left := s.roomOf(bl), max(bl.pauseLeft(now), bl.askAt.Sub(now)); {
		case room <= 0:
		case left <= 0:
			due = append(due, question{bl, bl.quota, room})
		case soonest == 0 || left < soonest:
			soonest = left
		}
	}
	if soonest > 0 {
		next = time.After(soonest)
	}
	return due, next
}

func (s *scheduler) noteInvited(bl *backlog, n int, askIn time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	bl.invited, bl.askAt = n, time.Now().Add(askIn)
}

// noteChangeOf tells [Tracker.Invite] that a question of bl may have become due. The caller holds mu.
func (s *scheduler) noteChangeOf(bl *backlog) {
	if bl.quota == nil {
		return
	}
	select {
	case s.changed <- struct{}{}:
	default:
	}
}
