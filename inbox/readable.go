package inbox

import (
	"errors"
	"fmt"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/sqlstate"
)

// longestChain is the most errors that one error may wrap.
const longestChain = 10_000

// readable returns err, or a substitute if inspecting err panics or never ends. A typed
// nil pointer, a careless Is method or a cyclic chain then costs an attempt, not the
// process.
func readable(err error) (answer error) {
	if err == nil {
		return nil
	}
	defer func() {
		if value := recover(); value != nil {
			answer = fmt.Errorf("error of type %T cannot be read, its methods panic: %v", err, value)
		}
	}()
	if left := longestChain; endless(err, &left) {
		return fmt.Errorf("error of type %T cannot be read, it wraps itself", err)
	}
	_ = err.Error()
	_ = dlq.Chain(err)
	_ = handler.IsPermanent(err)
	_, _ = handler.RetryDelay(err)
	_ = sqlstate.IsOutage(err)
	_ = errors.Is(err, handler.ErrUndecodable)
	return err
}

// endless reports whether err wraps more than left errors.
func endless(err error, left *int) bool {
	if *left--; *left < 0 {
		return true
	}
	switch e := err.(type) { //nolint:errorlint // this walks the chain itself
	case interface{ Unwrap() error }:
		return endless(e.Unwrap(), left)
	case interface{ Unwrap() []error }:
		for _, joined := range e.Unwrap() {
			if endless(joined, left) {
				return true
			}
		}
	}
	return false
}
