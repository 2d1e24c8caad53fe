package inbox

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"runtime/debug"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/attempt"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

// This file shields the engine from user code. A call survives a panic or a handler that
// never returns, a pool supplies its goroutine, and readable disarms its error.

// errNoReturn ends the span of a batch's handler that called runtime.Goexit or was abandoned.
var errNoReturn = errors.New("handler did not return")

// Call implements [attempt.Hooks]. It runs user code in another goroutine, so that the
// engine survives a panic, runtime.Goexit and a call that never returns.
func (m *inflight) Call(ctx context.Context, f handler.Func, tx pgx.Tx, msg *handler.Message) (res result.Result) {
	if m.in.cfg.Tracer != nil {
		var end func(handler.Outcome, error)
		ctx, end = m.traceCall(ctx, tx)
		defer func() {
			if !res.Stops() && attempt.IsFirstPass(tx) {
				m.span.endHandle = end
				return
			}
			end(0, res.Err)
		}()
	}
	res = m.underCrashMark(ctx, m.suspect != nil, func() result.Result {
		timed, cancel := context.WithTimeoutCause(ctx, m.in.cfg.HandlerTimeout, ErrHandlerTimeout)
		defer cancel()
		if tx == nil { // the extension would wait for a transaction's lock on the row
			timed = m.withShortLease(timed)
		}
		if tx == nil && m.admitted { // a prepare step
			m.in.dispatcher.StepAway()
			defer m.in.dispatcher.StepBack()
		}
		c := m.newCall(timed)
		c.f, c.tx, c.msg = f, tx, msg
		return c.guard()
	})
	if res.Stops() {
		res.Stopped = context.Cause(ctx)
	}
	return res
}

// Guard implements [attempt.Hooks].
func (m *inflight) Guard(ctx context.Context, steps func(attempt.Caller)) result.Result {
	c := m.newCall(ctx)
	c.steps = steps
	return c.guard()
}

// call is one run of f, or of the steps of a batch, in another goroutine. It is used
// again, so that a message allocates none.
type call struct {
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
	current   *inflight
	returned  bool
	abandoned bool
}

func (m *inflight) newCall(ctx context.Context) *call {
	c, _ := m.in.calls.Get().(*call)
	if c == nil {
		c = &call{done: make(chan error, 1)}
		c.start = c.run
	}
	c.ctx, c.current = ctx, m
	return c
}

// guard starts the call and waits for it.
func (c *call) guard() (res result.Result) {
	ctx, in := c.ctx, c.current.in
	c.mu.Lock()
	c.current.goroutines().do(c.start)
	res.Abandoned, res.Err = c.wait(in.cfg.WatchdogGrace)
	if res.Abandoned {
		in.counters.stuck.Add(1)
		c.current.log().ErrorContext(ctx, "handler is stuck: it ignores its cancelled context")
		in.observe(context.WithoutCancel(ctx), Event{Kind: Stuck, Message: c.current.Message, Err: res.Err})
	} else {
		*c = call{start: c.start, done: c.done}
		in.calls.Put(c)
	}
	if res.Err != nil {
		res.Kind, res.Expired = result.HandlerFailed, errors.Is(context.Cause(ctx), ErrHandlerTimeout)
	}
	return res
}

// run is the other goroutine. It takes over the lock that guard has taken.
func (c *call) run() {
	var err error
	defer func() {
		if !c.returned {
			err = &goexitError{stack: debug.Stack()}
		}
		c.returned = true
		abandoned := c.abandoned
		c.mu.Unlock()
		if abandoned {
			c.current.in.counters.stuck.Add(-1)
			c.current.log().WarnContext(c.ctx, "stuck handler returned")
			return
		}
		c.done <- err
	}()
	if c.steps != nil {
		c.steps(c)
	} else {
		err = c.runUserCode(c.ctx, c.f, c.tx, c.msg)
	}
	c.returned = true
}

// Call implements [attempt.Caller].
func (c *call) Call(ctx context.Context, it *attempt.Item, f handler.Func, tx pgx.Tx, msg *handler.Message) result.Result {
	c.current = it.Hooks.(*inflight)
	if ctx.Err() != nil { // the batch has ended
		return result.Failure(ctx, result.HandlerFailed, context.Cause(ctx))
	}
	err := errNoReturn
	if c.current.in.cfg.Tracer != nil {
		var end func(handler.Outcome, error)
		ctx, end = c.current.traceCall(ctx, tx)
		defer func() { end(0, err) }()
	}
	err = c.runUserCode(ctx, f, tx, msg)
	return result.Failure(ctx, result.HandlerFailed, err)
}

// runUserCode does not return if the call was abandoned meanwhile: the engine has rolled its transaction back.
func (c *call) runUserCode(ctx context.Context, f handler.Func, tx pgx.Tx, msg *handler.Message) (err error) {
	c.mu.Unlock()
	defer func() {
		if value := recover(); value != nil {
			err = &PanicError{Value: value, Stack: debug.Stack()}
		}
		err = readable(err)
		c.mu.Lock()
		if c.abandoned {
			runtime.Goexit()
		}
	}()
	return f(ctx, tx, msg)
}

// wait abandons user code that has not returned a grace time after its context ended.
func (c *call) wait(grace time.Duration) (abandoned bool, err error) {
	select {
	case err := <-c.done:
		return false, err
	case <-c.ctx.Done():
	}
	select {
	case err := <-c.done:
		return false, err
	case <-time.After(grace):
	}
	c.mu.Lock()
	abandoned = !c.returned
	c.abandoned = abandoned
	c.mu.Unlock()
	if !abandoned { // it returned at the same moment
		return false, <-c.done
	}
	return true, errors.New("handler ignored the end of its context")
}

// AfterCommit implements [attempt.Hooks].
func (m *inflight) AfterCommit(ctx context.Context, cause *handler.Cause) {
	if err := recovered(cause.Committed); err != nil {
		m.log().ErrorContext(ctx, "AfterCommit callback panicked: the message stays settled", slog.Any("error", err))
	}
}

// recovered runs a user's callback and returns its panic, or nil.
func recovered(f func()) (err *PanicError) {
	defer func() {
		if value := recover(); value != nil {
			err = &PanicError{Value: value, Stack: debug.Stack()}
		}
	}()
	f()
	return nil
}

// goexitError fails an attempt whose handler called runtime.Goexit.
type goexitError struct{ stack []byte }

func (e *goexitError) Error() string { return "handler called runtime.Goexit" }

// describe returns the texts of an error's chain, and the stack of a panic.
func describe(err error) []string {
	if panicked, ok := errors.AsType[*PanicError](err); ok {
		return append(dlq.Chain(err), string(panicked.Stack))
	}
	if exited, ok := errors.AsType[*goexitError](err); ok {
		return append(dlq.Chain(err), string(exited.stack))
	}
	return dlq.Chain(err)
}

// goroutineIdleTimeout is short, so that a check for leaked goroutines outlasts it.
const goroutineIdleTimeout = 50 * time.Millisecond

// goroutinePool reuses goroutines, because growing a new stack for the database client is
// expensive. A goroutine exits after goroutineIdleTimeout without work, or when ended is closed.
type goroutinePool struct {
	work  chan func()
	ended <-chan struct{}
}

func newGoroutinePool(ended <-chan struct{}) *goroutinePool {
	return &goroutinePool{work: make(chan func()), ended: ended}
}

func (m *inflight) goroutines() *goroutinePool {
	if m.run != nil {
		return m.run.goroutines
	}
	return m.in.goroutines
}

// do runs f in another goroutine. It does not block.
func (p *goroutinePool) do(f func()) {
	select {
	case p.work <- f:
	default:
		go p.serve(f)
	}
}

func (p *goroutinePool) serve(f func()) {
	idle := time.NewTimer(goroutineIdleTimeout)
	for {
		f()
		idle.Reset(goroutineIdleTimeout)
		select {
		case f = <-p.work:
		case <-idle.C:
			return
		case <-p.ended:
			return
		}
	}
}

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
	// These are the calls that the engine makes later. Any of them may panic.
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
	*left--
	if *left < 0 {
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
