package console

import (
	"context"
	"errors"
	"sync"
)

// errClosed is the error of work that was requested after [Handler.Close].
var errClosed = errors.New("the console is shutting down")

// background runs the work that outlives a request, such as a bulk job or the read of a [cache]. The zero
// value is ready to use.
type background struct {
	running sync.WaitGroup

	// mu guards the fields below.
	mu sync.Mutex

	// cancels has an entry for each running goroutine. Its keys are pointers, because Go cannot compare
	// functions.
	cancels map[*context.CancelCauseFunc]struct{}
	closed  bool
}

// start runs work in a goroutine. After close, it runs nothing and reports false.
func (b *background) start(work func(ctx context.Context)) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed {
		return false
	}
	if b.cancels == nil {
		b.cancels = map[*context.CancelCauseFunc]struct{}{}
	}
	ctx, cancel := context.WithCancelCause(context.Background())
	b.cancels[&cancel] = struct{}{}
	b.running.Go(func() {
		defer cancel(nil)
		work(ctx)
		b.mu.Lock()
		defer b.mu.Unlock()
		delete(b.cancels, &cancel)
	})
	return true
}

// close cancels all work and waits for it.
func (b *background) close() {
	b.mu.Lock()
	b.closed = true
	for cancel := range b.cancels {
		(*cancel)(errClosed)
	}
	b.mu.Unlock()
	b.running.Wait()
}
