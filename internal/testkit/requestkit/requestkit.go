// Package requestkit builds the context of a source's message without an inbox.
package requestkit

import (
	"context"
	"time"

	"github.com/semel-go/semel/internal/provider/request"
)

// Lines is a [request.Lines] with fixed answers for all breakers.
type Lines struct {
	HasLine   bool
	HeldSince time.Time
}

// Message returns a context that extends ctx, of a message with these lines.
func (l Lines) Message(ctx context.Context) *request.Message {
	return &request.Message{Context: ctx, Lines: l}
}

// CanWait implements [request.Lines].
func (l Lines) CanWait(request.Breaker) bool { return l.HasLine }

// IsTrialReserved implements [request.Lines].
func (Lines) IsTrialReserved(request.Breaker) bool { return false }

// IsInTurn implements [request.Lines].
func (Lines) IsInTurn() bool { return false }

// OutageSeenElsewhere implements [request.Lines].
func (l Lines) OutageSeenElsewhere(request.Breaker, error) time.Time { return l.HeldSince }
