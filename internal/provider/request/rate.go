package request

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"
)

// Under a [Rate], each request needs a turn, which it books in the database. A message that finds no turn joins
// its backlog. To run it again only to find no turn would cost a dozen statements. So the backlog first asks for
// invitations, which are promises of the next turns, and takes one message for each.
//
// An invitation only saves work. The invited request still books its turn, so the limit holds without it.

const (
	// Lead is how long before its turn a message may be invited, or a sleeping request may book. It hides the
	// time that a message needs to reach its request.
	Lead = 100 * time.Millisecond

	// MaxBooking is the longest time for which any request books ahead.
	MaxBooking = time.Minute
)

// Rate is the public form of a [Schedule]. The zero value is no limit.
type Rate struct{ schedule Schedule }

// RateOf returns the rate of s.
func RateOf(s Schedule) Rate { return Rate{s} }

// ScheduleOf returns the schedule of r, or nil.
func ScheduleOf(r Rate) Schedule { return r.schedule }

// Schedule gives the requests of each name turns, in all processes together. It is safe for concurrent use.
type Schedule interface {
	// Gap returns the time between two turns.
	Gap() time.Duration

	// Book books the next turn of name, if that suits c.
	Book(ctx context.Context, name string, c Claim) (Turn, error)

	// Invite promises at most n turns of name that come within [Lead]. It also returns the first turn after those.
	Invite(ctx context.Context, name string, n int) (invited int, next Turn, err error)
}

// Claim says which turn a request accepts.
type Claim struct {
	// Within is the longest wait for the turn.
	Within time.Duration

	// Yields counts the turns that were promised to backlogs as taken.
	Yields bool
}

// Turn is the next turn of a [Schedule]. If it is booked, its request may begin between From and Until.
type Turn struct {
	IsBooked    bool
	From, Until time.Time
}

// AskIn returns the time after which it is worth asking for a turn that is not booked. The time has jitter, or the
// process that is closest to the database would get all turns.
func (t Turn) AskIn() time.Duration {
	// The subtraction would overflow for a zero turn, whose time is centuries ago.
	left := max(time.Until(t.From), 0)
	return max(left-Lead/2-rand.N(Lead/2), time.Millisecond) //nolint:gosec // jitter
}

// Quota is the turns of one name.
type Quota struct {
	Schedule Schedule
	Name     string
}

// NoTurnError is the reason why a request got no turn. It matches [ErrHeld].
type NoTurnError struct{ Quota Quota }

// Error names the setting.
func (e *NoTurnError) Error() string {
	return fmt.Sprintf("MaxRate allows one request in %s", e.Quota.Schedule.Gap().Round(10*time.Microsecond))
}

// Is reports whether target is [ErrHeld].
func (*NoTurnError) Is(target error) bool { return target == ErrHeld }

// QuotaOf returns the quota of the [NoTurnError] in err, or nil.
func QuotaOf(err error) *Quota {
	if e, ok := errors.AsType[*NoTurnError](err); ok {
		return &e.Quota
	}
	return nil
}
