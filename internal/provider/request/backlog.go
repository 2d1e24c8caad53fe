package request

import (
	"context"
	"time"
)

// A request that sleeps until a provider is available occupies a worker. So the inbox can instead store
// the message in the backlog of the breaker. The
// context tells the HTTP transport whether that is possible, so that it can fail the request at once.

// SharedName is the name of the breaker that all names beyond a transport's MaxBreakers share.
const SharedName = "(others)"

// Breaker stands for a *breaker.Breaker. This package cannot name that type, because package breaker
// imports this one.
type Breaker interface {
	Name() string
	RetryIn() time.Duration
}

// Backlogs answers the questions about the inbox's backlogs for one message. It is safe for concurrent use.
type Backlogs interface {
	// CanWait reports whether the message can wait in the backlog of b.
	CanWait(b Breaker) bool

	// IsTrialReserved reports whether the next trial of b is reserved for the messages in its backlog. A
	// trial is the call that tests whether b can close again. The inbox limits how many workers the
	// trials of backlogs occupy.
	IsTrialReserved(b Breaker) bool

	// IsFromBacklog reports whether the message was taken from a backlog.
	IsFromBacklog() bool

	// OutageSeenElsewhere lets b, a breaker of this process, learn of an outage from another process. It returns the
	// time at which that process's breaker for the same dependency made the message wait. If the message now
	// fails here too, that confirms the outage. The result is zero if the failure cannot confirm one.
	OutageSeenElsewhere(b Breaker, failure error) (since time.Time)
}

// BacklogsOf returns the [Backlogs] of the message of ctx. Outside an inbox, no message can wait in a backlog.
func BacklogsOf(ctx context.Context) Backlogs {
	if m := MessageOf(ctx); m != nil {
		return m.Backlogs
	}
	return noBacklogs{}
}

// IsTrialReserved reports whether b, which is not closed, must reject a call of ctx although its trial is due.
func IsTrialReserved(ctx context.Context, b Breaker) bool {
	return b.RetryIn() == 0 && BacklogsOf(ctx).IsTrialReserved(b)
}

type noBacklogs struct{}

func (noBacklogs) CanWait(Breaker) bool                         { return false }
func (noBacklogs) IsTrialReserved(Breaker) bool                 { return false }
func (noBacklogs) IsFromBacklog() bool                          { return false }
func (noBacklogs) OutageSeenElsewhere(Breaker, error) time.Time { return time.Time{} }
