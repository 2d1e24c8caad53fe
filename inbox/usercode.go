package inbox

import (
	"context"
	"errors"
	"log/slog"
	"runtime"
	"runtime/debug"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/attempt"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/redact"
)

// User code runs in another goroutine (see [goroutinePool]), so that the engine, the inbox's own code, survives a
// handler that panics or never returns. An error whose methods panic or loop is replaced (see [safeToInspect]).
//
// The engine's goroutine waits for the result. If user code still runs WatchdogGrace after its context has
// ended, the engine abandons it: the attempt fails, and the other goroutine exits whenever that code returns.

// errNoReturn ends the step of a batch's handler that called runtime.Goexit or was abandoned.
var errNoReturn = errors.New("handler did not return")

// Call implements [attempt.Hooks]. It runs user code in another goroutine, so that the
// engine survives a panic, runtime.Goexit and a call that never returns.
//
// For a handler, tx is set. It is nil for a prepare step, and for Config.ID and Config.Fingerprint.
func (m *inflight) Call(ctx context.Context, f handler.Func, tx pgx.Tx, msg *handler.Message) (res result.Result) {
	if m.admitted && !m.underWay {
		if err := m.checkDrain(); err != nil {
			return stopped(err)
		}
		m.underWay = true
	}
	if m.trace != nil {
		var end endStep
		ctx, end = m.trace.beginCall(ctx, tx, m.admitted)
		defer func() { m.trace.endCall(end, tx, res) }()
	}
	res = m.suspect.underCrashMark(ctx, func() result.Result {
		timed, cancel := context.WithTimeoutCause(ctx, m.in.cfg.HandlerTimeout, ErrHandlerTimeout)
		defer cancel()

		// A prepare step needs no connection, so the dispatcher may start another message meanwhile.
		// Config.ID and Config.Fingerprint have no tx either, but they run before m.admitted is set.
		if tx == nil && m.admitted {
			m.in.dispatcher.StepAway()
			defer m.in.dispatcher.StepBack()
		}
		inv := m.newInvocation(timed)
		inv.f, inv.tx, inv.msg = f, tx, msg
		return inv.guard()
	})
	if res.Stops() {
		res.Stopped = context.Cause(ctx)
	}
	return res
}

// Guard implements [attempt.Hooks]. It protects a batch as Call protects one handler. All steps run in one
// other goroutine, and start each handler through [invocation.Call].
func (m *inflight) Guard(ctx context.Context, steps func(attempt.Caller)) result.Result {
	inv := m.newInvocation(ctx)
	inv.steps = steps
	return inv.guard()
}

// invocation is one run of f, or of the steps of a batch, in another goroutine. Invocations are pooled,
// which saves an allocation for each message.
type invocation struct {
	ctx   context.Context //nolint:containedctx // an argument for the other goroutine
	f     handler.Func
	tx    pgx.Tx
	msg   *handler.Message
	steps func(attempt.Caller)

	// start is the method run, bound once so that starting the call allocates nothing.
	start func()

	// done has capacity 1, so the other goroutine never waits to send its result.
	done chan error

	// mu guards the fields below. The other goroutine holds it, except while it runs user
	// code. So only user code is abandoned.
	mu sync.Mutex

	// current is the message whose user code ran last. It changes during a batch.
	current *inflight

	// returned reports that the other goroutine has finished, and abandoned that the engine no longer waits.
	returned  bool
	abandoned bool

	// log is set with abandoned. The message's caller may reuse its memory before the user code returns.
	log *slog.Logger
}

func (m *inflight) newInvocation(ctx context.Context) *invocation {
	inv, _ := m.in.invocations.Get().(*invocation)
	if inv == nil {
		inv = &invocation{done: make(chan error, 1)}
		inv.start = inv.run
	}
	inv.ctx, inv.current = ctx, m
	return inv
}

// guard starts the call and waits for it. The invocation is then reused, unless it was abandoned: its
// goroutine still uses it in that case.
func (inv *invocation) guard() (res result.Result) {
	ctx, in := inv.ctx, inv.current.in
	inv.mu.Lock() // the other goroutine unlocks it
	inv.current.goroutines().do(inv.start)
	res.Abandoned, res.Err = inv.wait(in.cfg.WatchdogGrace)
	if res.Abandoned {
		in.reporter.counters.stuck.Add(1)
		inv.log.ErrorContext(ctx, "handler is stuck: it ignores its cancelled context")
		in.reporter.observe(context.WithoutCancel(ctx), Event{Kind: Stuck, Message: inv.current.Message, Err: res.Err})
	} else {
		*inv = invocation{start: inv.start, done: inv.done}
		in.invocations.Put(inv)
	}
	if res.Err != nil {
		res.Kind, res.Expired = result.HandlerFailed, errors.Is(context.Cause(ctx), ErrHandlerTimeout)
	}
	return res
}

// run is the other goroutine. It takes over the lock that guard has taken.
func (inv *invocation) run() {
	var err error
	defer func() {
		if !inv.returned { // runtime.Goexit has skipped the last line of run
			err = &goexitError{stack: debug.Stack()}
		}
		inv.returned = true
		abandoned := inv.abandoned
		inv.mu.Unlock()
		if abandoned {
			inv.current.in.reporter.counters.stuck.Add(-1)
			inv.log.WarnContext(inv.ctx, "stuck handler returned")
			return
		}
		inv.done <- err
	}()
	if inv.steps != nil {
		inv.steps(inv)
	} else {
		err = inv.runUserCode(inv.ctx, inv.f, inv.tx, inv.msg)
	}
	inv.returned = true
}

// Call implements [attempt.Caller]. It runs one handler of a batch, in the goroutine of [inflight.Guard].
func (inv *invocation) Call(ctx context.Context, it *attempt.Item, f handler.Func, tx pgx.Tx, msg *handler.Message) result.Result {
	inv.current = it.Hooks.(*inflight)
	if ctx.Err() != nil { // the batch has ended
		return result.Failure(ctx, result.HandlerFailed, context.Cause(ctx))
	}
	err := errNoReturn
	if m := inv.current; m.trace != nil {
		var end endStep
		ctx, end = m.trace.beginCall(ctx, tx, m.admitted)
		defer func() { end(0, err) }()
	}
	err = inv.runUserCode(ctx, f, tx, msg)
	return result.Failure(ctx, result.HandlerFailed, err)
}

// runUserCode runs f without the lock, and turns its panic into an error. If the call was abandoned
// meanwhile, it ends the goroutine instead of returning, because the engine has rolled the transaction back.
func (inv *invocation) runUserCode(ctx context.Context, f handler.Func, tx pgx.Tx, msg *handler.Message) (err error) {
	inv.mu.Unlock()
	defer func() {
		if value := recover(); value != nil {
			err = &PanicError{Value: value, Stack: debug.Stack()}
		}
		err = redact.URLs(safeToInspect(err))
		inv.mu.Lock()
		if inv.abandoned {
			runtime.Goexit()
		}
	}()
	return f(ctx, tx, msg)
}

// wait returns the error of the other goroutine. If user code has not returned a grace time after its
// context ended, wait abandons it.
func (inv *invocation) wait(grace time.Duration) (abandoned bool, err error) {
	select {
	case err := <-inv.done:
		return false, err
	case <-inv.ctx.Done():
	}
	select {
	case err := <-inv.done:
		return false, err
	case <-time.After(grace):
	}
	inv.mu.Lock()
	abandoned = !inv.returned
	inv.abandoned, inv.log = abandoned, inv.current.log()
	inv.mu.Unlock()
	if !abandoned { // it returned at the same moment
		return false, <-inv.done
	}
	return true, errors.New("handler ignored the end of its context")
}

// AfterCommit implements [attempt.Hooks].
func (m *inflight) AfterCommit(ctx context.Context, cause *handler.Cause) {
	if err := recovered(cause.Committed); err != nil {
		m.log().ErrorContext(ctx, "AfterCommit callback panicked: the transaction is committed, and the message will not be retried", slog.Any("error", err))
	}
}
