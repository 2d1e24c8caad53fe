package calls

import (
	"context"
	"log/slog"
	"sync"
)

// warnInTransaction warns once for each consumer. It does not remember each step, because a program may
// make up any number of step names.
func (l *Ledger) warnInTransaction(ctx context.Context, c Call) {
	if _, warned := l.warned.LoadOrStore(c.Consumer, true); !warned {
		l.cfg.Logger.WarnContext(ctx, "call is made inside a handler's transaction: move it to handler.Prepared",
			slog.String("consumer", c.Consumer), slog.String("step", c.Step))
	}
}

// warnOfMissingKey reports a call that has succeeded, although no request header had its idempotency
// key. The ledger could not safely repeat such a call after an unknown outcome: see [try.lackedKey]
// and [admission.checkKey].
func (l *Ledger) warnOfMissingKey(ctx context.Context, c Call) {
	if l.stepsWithoutKey.add(c) {
		l.cfg.Logger.WarnContext(ctx, "idempotency key not found in any request header: send it, or set KeyInBody, or set KeyTTL to calls.NoKeys",
			slog.String("consumer", c.Consumer), slog.String("step", c.Step))
	}
}

// maxWarnedSteps bounds a [stepSet], because a program may make up any number of step names.
const maxWarnedSteps = 100

// stepSet holds the steps for which the ledger has warned. The zero value is ready, and safe for concurrent use.
type stepSet struct {
	mu    sync.Mutex // guards steps
	steps map[stepID]bool
}

type stepID struct{ consumer, step string }

// add reports whether it has added the step of c. A full set adds none.
func (s *stepSet) add(c Call) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	id := stepID{c.Consumer, c.Step}
	if s.steps[id] || len(s.steps) == maxWarnedSteps {
		return false
	}
	if s.steps == nil {
		s.steps = make(map[stepID]bool)
	}
	s.steps[id] = true
	return true
}
