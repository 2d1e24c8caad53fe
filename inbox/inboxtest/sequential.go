package inboxtest

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
)

// This file has the scenarios that deliver one message at a time. [check.run] plays each in its own copy of
// the database. An effect is the result of the user's [Effect] queries.

// baseline delivers each message once, and records the effect that the other scenarios must match. It also
// finds calls to a service inside the transaction. Only one handler runs at a time, so that handler has
// made any call that [Calls] counts during its transaction.
func (s *scenario) baseline(ctx context.Context) error {
	initial, err := s.readEffect(ctx)
	if err != nil {
		return err
	}
	atStart, atAttempt := s.calls(), 0
	err = s.deliver(ctx, hooks{
		before: func(*attempt) { atAttempt = s.calls() },
		after: func(_ context.Context, _ *attempt, err error) error {
			if s.calls() != atAttempt {
				s.fail(errCallsInside)
			}
			return err
		},
	}, s.messages...)
	if err != nil {
		return err
	}
	s.want, err = s.finish(ctx)
	if err != nil {
		return err
	}
	s.wantCalls = s.calls() - atStart
	for _, letter := range s.deadLetters() {
		if letter.Reason != dlq.Permanent {
			return s.withRoutingHint(fmt.Errorf("a message fails without any injected fault%s", describe(letter)))
		}
		s.logf("inboxtest: the handler rejects a message%s", describe(letter))
	}
	if slices.Equal(initial, s.want) {
		return s.withRoutingHint(errNoEffect)
	}
	return nil
}

// rolledBack rolls each message back once, and then delivers it again. It finds a handler that writes
// outside its transaction, repeats a call, or keeps state in memory.
func (s *scenario) rolledBack(ctx context.Context) error {
	atStart := s.calls()
	for _, msg := range s.messages {
		if err := s.rollBack(ctx, msg); err != nil {
			return err
		}
		if err := s.deliver(ctx, hooks{}, msg); err != nil {
			return err
		}
	}
	switch got, err := s.finish(ctx); {
	case err != nil:
		return err
	case s.calls()-atStart > s.wantCalls:
		return errCallsAgain
	case slices.Equal(got.stable(), s.want.stable()): // the effects differ at most in times and UUIDs
		return s.compare(s.want, got, errVolatile)
	default:
		return s.compare(s.want, got, errKeepsState)
	}
}

// rollBack runs the handler, rolls its transaction back, and checks that the effect has not changed. That
// also finds outside writes that the [tracer] misses, because they do not use the handler's context.
func (s *scenario) rollBack(ctx context.Context, msg *handler.Message) error {
	before, err := s.readEffect(ctx)
	if err != nil {
		return err
	}
	// With noFault, abort lets the handler run to its end before the rollback, and ignores the statement's index.
	if _, err := s.abort(ctx, msg, noFault, 0); err != nil {
		return err
	}
	after, err := s.readEffect(ctx)
	if err != nil {
		return err
	}
	return s.compare(before, after, errWritesOutside)
}

// reversed delivers the keys in reverse order. The messages of one key keep their order.
func (s *scenario) reversed(ctx context.Context) error {
	lanes := s.lanes()
	slices.Reverse(lanes)
	if err := s.deliver(ctx, hooks{}, slices.Concat(lanes...)...); err != nil {
		return err
	}
	return s.verify(ctx, errNeedsOrder)
}

// interrupted injects faults into the attempts of each message, and then lets the message commit.
func (s *scenario) interrupted(ctx context.Context) error {
	for _, msg := range s.messages {
		for _, f := range []fault{cutConnection, cancelHandler} {
			// Each run gets the fault one statement later, until the handler returns before the fault.
			for statement, injected := 0, true; injected; statement++ {
				var err error
				if injected, err = s.abort(ctx, msg, f, statement); err != nil {
					return err
				}
			}
		}

		// The first COMMIT does not reach the server. The second one does, but its answer is lost.
		faults := []fault{cutConnection, loseAnswer}
		atCommit := func(_ context.Context, a *attempt, err error) error {
			if err == nil && len(faults) > 0 {
				a.commitFault, faults = faults[0], faults[1:]
			}
			return err
		}
		if err := s.deliver(ctx, hooks{after: atCommit}, msg); err != nil {
			return err
		}
	}
	return s.verify(ctx, errInterrupted)
}

// verify returns mistake if the final effect differs from the baseline.
func (s *scenario) verify(ctx context.Context, mistake error) error {
	got, err := s.finish(ctx)
	if err != nil {
		return err
	}
	return s.compare(s.want, got, mistake)
}

// compare returns nil if the effects are equal. Otherwise it returns mistake, with the rows that differ and
// the scenario's dead letters.
func (s *scenario) compare(want, got effect, mistake error) error {
	if slices.Equal(want, got) {
		return nil
	}
	details := want.without(got).list("missing") + got.without(want).list("unexpected")
	for _, letter := range s.deadLetters() {
		details += describe(letter)
	}
	return fmt.Errorf("%w%s", mistake, details)
}

func describe(letter dlq.Letter) string {
	return fmt.Sprintf("\n  dead letter: message %q, %s: %s", letter.Message.ID, letter.Reason, cmp.Or(letter.Errors...))
}
