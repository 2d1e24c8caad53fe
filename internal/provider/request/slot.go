package request

import (
	"context"
	"errors"
	"fmt"
)

// SlotWait says how long a request waits for a slot: a place under the cap that
// httpbreaker.Config.MaxConcurrent puts on concurrent requests. A request's time is the time until the
// deadline of its context.
type SlotWait int8

// The ways to wait for a slot.
const (
	// NoWait fails the request at once. Its message can then wait in the inbox, where it occupies no worker:
	// see line.go.
	NoWait SlotWait = iota

	// ShortWait waits for a quarter of the request's time. The rest is kept for the provider's response, because
	// a request that times out after it was sent has an unknown outcome.
	ShortWait

	// FullWait waits until the request's context ends, ahead of the requests with ShortWait.
	FullWait

	// MustSend is for a later request of a call. An earlier request may have had an effect, so a failure
	// would leave the call's outcome unknown. The request therefore waits ahead of all others, and after half
	// of its time it gets a slot even if that exceeds the cap.
	MustSend
)

// Slot is the place of one request under its breaker's cap on concurrent requests.
type Slot interface {
	// Take returns nil once the request has its slot, also if it had it before or there is no cap.
	Take(ctx context.Context, p SlotWait) error

	// Keep follows a successful Take. It reserves the slot for the attempt's next requests, until release is called.
	Keep() (release func())
}

// Cap is a breaker's cap on concurrent requests. It is safe for concurrent use.
type Cap interface {
	Size() int

	// Free counts the free slots. If there is none, the cap sends once on wake when a slot becomes free.
	// That send does not block.
	Free(wake chan<- struct{}) int
}

// FullError is the reason why a request got no slot. It matches [ErrHeld].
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
