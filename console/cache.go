package console

import (
	"context"
	"sync"
	"time"
)

// cache shares a costly read between all viewers. It reads only on demand, one
// read at a time. While reads fail, it keeps the last good value.
type cache[T any] struct {
	read func(ctx context.Context) (*T, error)

	// start is [background.start]. A read runs there, so it continues when a request stops waiting for it.
	start func(work func(ctx context.Context)) bool

	// maxAge is how long a value needs no new read. Tests set it to 0, and then every call of get reads.
	maxAge time.Duration

	mu      sync.Mutex // guards the fields below
	last    cached[T]
	expires time.Time // from this time on, get starts a new read

	// changes counts the calls of expire.
	changes int

	// seen is the value of changes at the start of the last finished read.
	seen int

	// reading is closed when the read in progress ends. It is nil between reads.
	reading chan struct{}
}

// cached is the state of a cache. Without Value and Err, the first read is
// still in progress.
type cached[T any] struct {
	// Value is the result of the last successful read.
	Value *T

	// Err is the error of the last read.
	Err error

	// Late is set if a newer value is due, but its read has not ended.
	Late bool
}

// restPerRead keeps slow reads from occupying the database. A new value stays valid for maxAge, plus this
// many times the duration of its read.
const restPerRead = 3

// get returns the current value, and first waits for a read if one is due. If that wait exceeds the timeout,
// get returns the previous value with Late set.
func (c *cache[T]) get(ctx context.Context, timeout time.Duration) cached[T] {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	c.mu.Lock()
	defer c.mu.Unlock()
	wanted := c.changes
	// An old value needs one read. After a call of expire it may need two, because the read in progress may have
	// begun before that call.
	for due := !time.Now().Before(c.expires); due || c.seen < wanted; due = false {
		reading := c.refresh()
		c.mu.Unlock()
		select {
		case <-reading:
			c.mu.Lock()
		case <-ctx.Done():
			c.mu.Lock()
			return cached[T]{Value: c.last.Value, Err: c.last.Err, Late: true}
		}
	}
	return c.last
}

// expire makes later calls of get wait for a read that starts after this call.
func (c *cache[T]) expire() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.changes++
}

// refresh starts a read unless one is in progress, and returns a channel that is closed when the read ends.
// It is called with mu held.
func (c *cache[T]) refresh() <-chan struct{} {
	if c.reading != nil {
		return c.reading
	}
	done, began, changes := make(chan struct{}), time.Now(), c.changes
	finish := func(value *T, err error) {
		c.last.Err = err
		if err == nil {
			c.last.Value = value
		}
		c.expires = time.Now().Add(c.maxAge)
		if err == nil && c.maxAge > 0 {
			c.expires = c.expires.Add(restPerRead * time.Since(began))
		}
		c.seen, c.reading = changes, nil
		close(done)
	}
	c.reading = done
	started := c.start(func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, readTimeout)
		defer cancel()
		value, err := c.read(ctx)
		c.mu.Lock()
		defer c.mu.Unlock()
		finish(value, err)
	})
	if !started {
		finish(nil, errClosed)
	}
	return done
}
