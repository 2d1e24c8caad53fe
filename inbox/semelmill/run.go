package semelmill

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/jitter"
)

// The wait before a held message is repeated doubles from firstWait to longestWait.
const (
	firstWait   = 100 * time.Millisecond
	longestWait = 5 * time.Second
)

// run is the state of the one call of [Bridge.Run]. It is safe for concurrent use.
type run struct {
	bridge *Bridge
	in     *inbox.Inbox
	log    *slog.Logger

	// handlers ends when the drain has no more time, or in is the wrong inbox.
	handlers context.Context //nolint:containedctx // the messages outlive the contexts of their deliveries
	cancel   context.CancelCauseFunc

	// ended is closed with the context of Run, shortly before draining. NATS can deliver its next message in between.
	ended <-chan struct{}

	mu       sync.Mutex // guards the closing of draining, so that settling does not grow afterwards
	draining chan struct{}
	settling sync.WaitGroup
}

func newRun(b *Bridge, in *inbox.Inbox, ended <-chan struct{}) *run {
	log := b.cfg.Logger.With(slog.String("consumer", in.Consumer()))
	r := &run{bridge: b, in: in, log: log, ended: ended, draining: make(chan struct{})}
	r.handlers, r.cancel = context.WithCancelCause(context.Background())
	return r
}

// settle repeats msg until it is settled. It reports false if the drain comes first.
//
// It ignores the end of the delivery's context, which means only that the subscriber has stopped waiting.
// NATS does so after 30 s. A cancelled attempt does not count, so a handler that hangs would never make a dead
// letter. And without ManualAck, that client has now acknowledged the message, so this is its only copy.
func (r *run) settle(delivery context.Context, msg *handler.Message) bool {
	if !r.enter() {
		return false
	}
	defer r.settling.Done()
	ctx, cancel := context.WithCancelCause(withRun(context.WithoutCancel(delivery), r))
	defer cancel(nil)
	defer context.AfterFunc(r.handlers, func() { cancel(context.Cause(r.handlers)) })()

	for n := 1; ; n++ {
		_, err := r.in.Process(ctx, msg)
		if err == nil {
			return true
		}
		if isClosed(r.draining) || r.handlers.Err() != nil {
			return false
		}
		if n == 1 {
			r.log.WarnContext(ctx, "message could not be completed: retrying it inside the middleware", idOf(msg), slog.Any("error", err))
		}
		select {
		case <-r.draining:
			return false
		case <-time.After(jitter.Longest(firstWait, longestWait, n)):
		}
	}
}

// refuseInbox ends the run, because its delivery has reached the handler of another bridge. It cancels that attempt
// instead of failing it, or the inbox would store the message and later pass it to the wrong handler.
func (r *run) refuseInbox(attempt context.Context) error {
	r.cancel(inbox.ErrDraining)
	<-attempt.Done()
	return context.Cause(attempt)
}

type runKey struct{}

func withRun(ctx context.Context, r *run) context.Context { return context.WithValue(ctx, runKey{}, r) }

// runOf returns the run that has passed the message of ctx to its inbox. It returns nil for a stored message.
func runOf(ctx context.Context) *run {
	r, _ := ctx.Value(runKey{}).(*run)
	return r
}

// enter counts a message in settling, unless the drain has begun.
func (r *run) enter() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if isClosed(r.ended) || isClosed(r.draining) {
		return false
	}
	r.settling.Add(1)
	return true
}

// drain waits for all calls of settle, and cancels their handlers after timeout.
func (r *run) drain(ctx context.Context, timeout time.Duration) {
	r.mu.Lock()
	close(r.draining)
	r.mu.Unlock()

	limit := time.AfterFunc(timeout, func() {
		r.log.WarnContext(ctx, "drain timeout expired: cancelling running handlers")
		r.cancel(inbox.ErrDraining)
	})
	defer limit.Stop()
	r.settling.Wait()
}
