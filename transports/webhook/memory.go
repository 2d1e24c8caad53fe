package webhook

import (
	"context"
	"errors"

	"golang.org/x/sync/semaphore"
)

const (
	// freeBytes is the largest size of a body's first buffer. That buffer needs no reservation, because the
	// connection's own buffers are larger.
	freeBytes = 4 << 10

	// minHalf is the least size of each half of a handler's memory.
	minHalf = 32 << 20
)

var errNoRoom = errors.New("other requests are using all of the handler's memory")

// memory bounds the bytes that the bodies of a handler's requests take together. [Handler.readWithin] reserves
// them. It is safe for concurrent use.
//
// The memory has two halves, named growing and whole. A request reserves bytes in the first half as its body
// arrives, so a sender cannot take memory by only announcing a length. But unfinished bodies could fill that
// half, and wait for each other. So a body that cannot grow there moves to the second half. It waits until it
// can reserve its whole length at once, and never waits again.
type memory struct{ growing, whole *semaphore.Weighted }

func newMemory(maxBody int64) memory {
	half := max(minHalf, 2*maxBody)
	return memory{growing: semaphore.NewWeighted(half), whole: semaphore.NewWeighted(half)}
}

// room is the reservation of one request: the bytes that it holds in each half.
type room struct {
	memory         memory
	growing, whole int64
}

// grow tries to raise the reservation to size bytes, and reports whether the request may go on. It never waits.
// After awaitWhole, only a body that is longer than declared needs more, and it may use either half.
func (r *room) grow(size int64) bool {
	switch missing := size - r.growing - r.whole; {
	case missing <= 0:
	case r.memory.growing.TryAcquire(missing):
		r.growing += missing
	case r.whole > 0 && r.memory.whole.TryAcquire(missing):
		r.whole += missing
	default:
		return false
	}
	return true
}

// awaitWhole waits for size bytes in the second half, and then frees the request's earlier reservation.
func (r *room) awaitWhole(ctx context.Context, size int64) error {
	if r.memory.whole.Acquire(ctx, size) != nil {
		return errNoRoom
	}
	r.release()
	r.whole = size
	return nil
}

func (r *room) release() {
	r.memory.growing.Release(r.growing)
	r.memory.whole.Release(r.whole)
	r.growing, r.whole = 0, 0
}
