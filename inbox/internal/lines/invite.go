package lines

import (
	"context"
	"time"

	"github.com/semel-go/semel/internal/provider/request"
	"github.com/semel-go/semel/internal/tables/stored"
)

const (
	// inviteTimeout bounds the invitations of one poll, so that a locked table of rates does not hold up the
	// stored messages that need no rate.
	inviteTimeout = time.Second

	// maxInviteDelay is the longest time between two questions. Under a low rate, a promised turn may become free again.
	maxInviteDelay = 5 * time.Second
)

// invite cuts the turns of lines under MaxRate down to the messages that the rate has room for, and drops those
// for which it has none. The other messages would only be rejected again: see [request.Schedule].
func (t *Turns) invite(ctx context.Context, turns []stored.Turn) (left []stored.Turn) {
	scheduler, deadline := t.tracker.scheduler, time.Now().Add(inviteTimeout)
	for _, turn := range turns {
		if quota := scheduler.QuotaOf(turn.Line); quota != nil {
			var askIn time.Duration
			turn.Limit, askIn = inviteUntil(ctx, deadline, quota, turn.Limit)
			scheduler.NoteInvited(turn, askIn)
		}
		if turn.Limit > 0 {
			left = append(left, turn)
		}
	}
	return left
}

// inviteUntil asks for at most n invitations. After an error it lets one message run, whose own request then
// reports that error.
func inviteUntil(ctx context.Context, deadline time.Time, quota *request.Quota, n int) (invited int, askIn time.Duration) {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	invited, next, err := quota.Schedule.Invite(ctx, quota.Name, n)
	if err != nil {
		return 1, maxInviteDelay
	}
	return invited, min(next.AskIn(), maxInviteDelay)
}
