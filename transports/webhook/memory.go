package webhook

import (
	"context"
	"errors"

	"golang.org/x/sync/semaphore"
)

const (
	// freeBytes is the part of each body that does not count. A connection's own buffers are larger.
	freeBytes = 4 << 10

	// minHalf is the least size of each half of a handler's memory.
	minHalf = 32 << 20
)

var errNoRoom = errors.New("other requests fill the handler's memory")

// memory bounds the bodies of a handler's requests. It is safe for concurrent use.
//
// A body grows in the first half as it arrives, so a sender cannot take room by announcing a length.
// But unfinished bodies could fill that half, and wait for each other. So a body that cannot grow
// there waits for room for its whole length in the second half.
type memory struct{ growing, whole *semaphore.Weighted }

func newMemory(maxBody int64) memory {
	half := max(minHalf, 2*maxBody)
	return memory{growing: semaphore.NewWeighted(half), whole: semaphore.NewWeighted(half)}
}

// room is the bytes that one request has in each half.
type room struct {
	memory         memory
	growing, whole int64
}

// grow reports whether the request has room for size bytes, without a wait.
func (r *room) grow(size int64) bool {
	if r.whole > 0 {
		return true
	}
	fits := r.memory.growing.TryAcquire(size - r.growing)
	if fits {
		r.growing = size
	}
	return fits
}

// awaitWhole moves the request to the second half.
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
