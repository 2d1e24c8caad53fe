package example

import (
	"context"
	"time"
)

// Step is one injected fault.
type Step struct {
	After time.Duration // delay after the previous step
	Do    func() error
}

// RunSteps runs the steps in order and stops at the first error.
func RunSteps(ctx context.Context, steps ...Step) error {
	for _, step := range steps {
		if err := Wait(ctx, step.After); err != nil {
			return err
		}
		if err := step.Do(); err != nil {
			return err
		}
	}
	return nil
}

// Wait sleeps for d or until ctx ends.
func Wait(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}
