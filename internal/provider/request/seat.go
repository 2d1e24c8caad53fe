package request

import (
	"errors"
	"fmt"
)

// Cap is a breaker's cap on concurrent requests. It is safe for concurrent use.
type Cap interface {
	Size() int

	// Free counts the free seats. If there is none, the cap sends once on wake when a seat becomes free.
	// That send does not block.
	Free(wake chan<- struct{}) int
}

// FullError is the reason why a request got no seat. It matches [ErrHeld].
type FullError struct{ Cap Cap }

// Error names the setting.
func (e *FullError) Error() string {
	return fmt.Sprintf("the limit of MaxConcurrent, %d, is reached", e.Cap.Size())
}

// Is reports whether target is [ErrHeld].
func (*FullError) Is(target error) bool { return target == ErrHeld }

// CapOf returns the cap of the [FullError] in err, or nil.
func CapOf(err error) Cap {
	if full, ok := errors.AsType[*FullError](err); ok {
		return full.Cap
	}
	return nil
}
