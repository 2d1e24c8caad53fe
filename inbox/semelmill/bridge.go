package semelmill

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/provider/twopass"
)

// warnOfMissingPartAfter is far more than the time between the starts of two tasks of a service.
const warnOfMissingPartAfter = 10 * time.Second

var (
	errShared = errors.New("its middleware wraps more than one handler: if they compete for one queue, call Middleware once, " +
		"and add its result as each handler; otherwise give each handler a bridge and a consumer of its own")
	errForeignInbox = errors.New("that consumer's handler calls Handle of another bridge: pass each bridge the inbox of its own consumer")
)

// Bridge joins one handler of a Watermill router with one inbox. A delivery passes [Bridge.Middleware],
// then the inbox, then [Bridge.Handle], and so reaches the Watermill handler inside the inbox's transaction.
//
// Create one with [New]. It is safe for concurrent use.
type Bridge struct {
	cfg Config

	// next is the Watermill handler. It is set before wrapped is closed. A second handler closes shared.
	next            message.HandlerFunc
	wrapped, shared chan struct{}

	// run is set before started is closed.
	run     *run
	started chan struct{}

	mu sync.Mutex // guards the closing of the three channels
}

// New returns a bridge. It starts nothing, and [Bridge.Run] reports invalid settings.
func New(cfg Config) *Bridge {
	return &Bridge{cfg: cfg.withDefaults(), wrapped: make(chan struct{}), shared: make(chan struct{}), started: make(chan struct{})}
}

// Middleware is a [message.HandlerMiddleware] for exactly one handler. Two handlers would skip each
// other's messages as duplicates, so [Bridge.Run] then returns an error.
//
// Handlers that compete for one queue must share one consumer, or a duplicate is processed again in
// another of them. Call Middleware once, and pass its result to each call of the router's AddHandler.
//
// It returns nil once the message is settled: handled, a duplicate, stored for a later retry, or a dead
// letter. So earlier middleware never sees an error of the handler. During an outage or a pause it holds
// the message, because a broker may drop one that returns too often. It returns an error only after the
// message's context has ended, and only if Run has not begun or is ending.
//
// Earlier middleware must not acknowledge a message, as InstantAck and PoisonQueue do.
func (b *Bridge) Middleware(next message.HandlerFunc) message.HandlerFunc {
	if !b.wrap(next) {
		return func(m *message.Message) ([]*message.Message, error) { return nil, giveBack(m.Context()) }
	}
	return func(m *message.Message) ([]*message.Message, error) { return nil, b.deliver(m) }
}

// wrap keeps the first Watermill handler, and reports false for any other.
func (b *Bridge) wrap(next message.HandlerFunc) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !isClosed(b.wrapped) {
		b.next = next
		close(b.wrapped)
		return true
	}
	if !isClosed(b.shared) {
		close(b.shared)
	}
	return false
}

// deliver returns nil if the router may acknowledge m.
func (b *Bridge) deliver(m *message.Message) error {
	ctx, msg := m.Context(), b.received(m)
	if b.awaitRun(ctx) && b.run.settle(ctx, msg) {
		if isClosed(m.Acked()) {
			b.cfg.Logger.ErrorContext(ctx, "another middleware acknowledges messages before Semel has finished processing them", idOf(msg))
		}
		return nil
	}
	err := giveBack(ctx)
	b.cfg.Logger.WarnContext(ctx, "message did not finish: returning it to the Watermill subscriber", idOf(msg))
	return err
}

// awaitRun reports false if ctx ends before Run begins.
func (b *Bridge) awaitRun(ctx context.Context) bool {
	if isClosed(b.started) {
		return true
	}
	overdue := time.After(warnOfMissingPartAfter)
	for {
		select {
		case <-b.started:
			return true
		case <-ctx.Done():
			return false
		case <-overdue:
			b.cfg.Logger.WarnContext(ctx, "message is blocked: Bridge.Run has not been called")
		}
	}
}

// giveBack returns the error for an unsettled message, once its subscriber has stopped waiting. A subscriber
// that still runs would get the message again at once, until its broker drops it.
func giveBack(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

// Handle runs the Watermill handler, with the middleware that was added after [Bridge.Middleware].
// Call it from the inbox's handler, with a context that carries the transaction, as from sqltx.With.
// That context becomes the message's. If the router has not started the handler yet, Handle waits for that.
//
// A stored retry or a replay has no delivery, so the handler always gets a new message with the same UUID,
// metadata and payload. For the same reason, the handler must not need a context value of the router, the
// subscriber or earlier middleware. A call of Ack has no effect, and a call of Nack fails the attempt.
//
// If the handler returns messages, the error is [handler.Permanent], because a crash after the commit would
// lose them. Write them to the outbox instead.
func (b *Bridge) Handle(ctx context.Context, msg *handler.Message) error {
	if r := runOf(ctx); r != nil && r.bridge != b {
		return r.refuseInbox(ctx)
	}
	select {
	case <-b.wrapped:
	case <-ctx.Done():
		return fmt.Errorf("wait until a router starts the handler that has Bridge.Middleware: %w", context.Cause(ctx))
	}
	if isClosed(b.shared) { // a stored message may belong to the other handler
		return fmt.Errorf("run Watermill's handler: %w", errShared)
	}
	watched := &watchedContext{Context: withRun(ctx, nil)} // the handler may pass a message to another inbox
	m := rebuilt(watched, msg)
	isOfCQRS := m.Metadata.Get("name") != ""
	produced, err := b.next(m)

	// A handler of CQRS returns nil at once for an event of another type, which must not count as a write outside
	// the transaction. Watermill does not tell the two apart, but every database driver watches its context.
	if isOfCQRS && !watched.isUsed.Load() {
		twopass.NoteEmptyQueue(ctx)
	}
	switch {
	case err != nil:
		return err
	case isClosed(m.Nacked()):
		return errors.New("the handler called Nack")
	case len(produced) > 0:
		return handler.Permanent(errors.New("the handler returned messages: write them to the outbox instead"))
	}
	return nil
}

// watchedContext notes whether a handler has begun any work that its context could cancel.
type watchedContext struct {
	context.Context //nolint:containedctx // it is a context itself
	isUsed          atomic.Bool
}

func (c *watchedContext) Done() <-chan struct{} {
	c.isUsed.Store(true)
	return c.Context.Done()
}

// Run passes the deliveries of [Bridge.Middleware] to in, until ctx ends. It blocks. Make it a task of the
// semel.Service that owns in, beside the router's Run. Without a service, also call [inbox.Inbox.Work].
//
// When ctx ends, Run accepts no further deliveries, and returns the messages that the bridge is
// keeping for a retry to their subscriber. Handlers that run or wait for a worker get
// [Config.DrainTimeout], and are then cancelled with [inbox.ErrDraining], which does not count as
// an attempt. Run waits for them, and returns nil.
//
// It returns an error for an invalid setting, for a second call, if the middleware wraps two handlers, and
// if the handler of in belongs to another bridge.
func (b *Bridge) Run(ctx context.Context, in *inbox.Inbox) error {
	if in == nil {
		return errors.New("run Watermill bridge: inbox is nil")
	}
	if err := b.serve(ctx, in); err != nil {
		return fmt.Errorf("run Watermill bridge of consumer %q: %w", in.Consumer(), err)
	}
	return nil
}

func (b *Bridge) serve(ctx context.Context, in *inbox.Inbox) error {
	if b.cfg.DrainTimeout < 0 {
		return fmt.Errorf("DrainTimeout is %s; it must not be negative", b.cfg.DrainTimeout)
	}
	r := newRun(b, in, ctx.Done())
	if !b.start(r) {
		return errors.New("Run was called before")
	}
	defer r.drain(ctx, b.cfg.DrainTimeout)
	overdue := time.After(warnOfMissingPartAfter)
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-b.shared:
			return errShared
		case <-r.handlers.Done(): // before the drain, only refuseInbox ends it
			return errForeignInbox
		case <-overdue:
			if !isClosed(b.wrapped) {
				r.log.WarnContext(ctx, "no running handler uses Bridge.Middleware: duplicates will be processed again")
			}
		}
	}
}

// start keeps the first run, and reports false for any other.
func (b *Bridge) start(r *run) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if isClosed(b.started) {
		return false
	}
	b.run = r
	close(b.started)
	return true
}

func idOf(msg *handler.Message) slog.Attr {
	return slog.String("message_id", fmt.Sprintf("%.255s", msg.ID))
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
