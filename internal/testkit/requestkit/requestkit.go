// Package requestkit builds the context of a source's message without an inbox.
package requestkit

import (
	"context"
	"time"

	"github.com/semel-go/semel/internal/provider/request"
)

// Backlogs is a [request.Backlogs] with fixed answers for all breakers.
type Backlogs struct {
	AllowsBacklog bool
	HeldSince     time.Time
}

// Message returns a context that extends ctx, of a message with these backlogs.
func (l Backlogs) Message(ctx context.Context) *request.Message {
	return &request.Message{Context: ctx, Backlogs: l}
}

// CanWait implements [request.Backlogs].
func (l Backlogs) CanWait(request.Breaker) bool { return l.AllowsBacklog }

// IsTrialReserved implements [request.Backlogs].
func (Backlogs) IsTrialReserved(request.Breaker) bool { return false }

// IsFromBacklog implements [request.Backlogs].
func (Backlogs) IsFromBacklog() bool { return false }

// OutageSeenElsewhere implements [request.Backlogs].
func (l Backlogs) OutageSeenElsewhere(request.Breaker, error) time.Time { return l.HeldSince }
