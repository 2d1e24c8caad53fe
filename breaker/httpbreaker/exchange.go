package httpbreaker

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptrace"
	"sync"
	"sync/atomic"
	"time"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/provider/request"
)

// exchange is one request and its response. Its breaker call ends with the
// response body, so that a host that stalls after the headers counts as
// failing. A status such as 503 ends the call earlier. The breaker counts only
// the first call.Done, so a later one is harmless.
type exchange struct {
	// caller is the caller's request, unmodified. outgoing is the same, or a copy with the token of login.
	caller, outgoing *http.Request
	login            *login

	// tokenUse is zero unless the request has been sent with a token. after is zero unless it is the resend after a 401.
	tokenUse tokenUse
	after    refusal

	effect       request.Effect
	asksForToken bool

	*dependency
	call *breaker.Call
	seat *seatReservation // nil without MaxConcurrent

	// upload records whether reading the request's body has failed. It is nil without a body, and for a
	// request with GetBody, whose body is assumed not to fail.
	upload *upload

	ctx    context.Context //nolint:containedctx // it lives as long as the request
	cancel context.CancelCauseFunc

	// forget hides the request from the ledger of package dedup/calls. It is nil unless that may be needed.
	forget func()

	// timer is nil if the request has no timeout.
	timer *time.Timer

	// connecting is set when the base transport asks for a connection, and connected when it has got one.
	// A request that fails between the two was not sent.
	connecting, connected atomic.Bool

	// answered is set once the headers have arrived, and reading while a Read of
	// the body is in progress.
	answered, reading atomic.Bool

	// These classify the response for [Check]: the host has failed, has refused the credentials (401
	// or 403), or has limited the rate. signal holds the status, and the delay that the host asked for.
	failed, refused, limited bool
	signal                   signal

	// wait is the delay for a limited request.
	wait time.Duration

	finished sync.Once

	// err is the error from reading the body. finish sets it.
	err error

	// returned is set once the base transport has returned.
	returned bool
}

// begin starts the timeout, and returns the copy of the caller's request that the base transport sends.
func (x *exchange) begin(timeout time.Duration) *http.Request {
	request.BeginExchange(x.caller.Context())
	x.ctx, x.cancel = context.WithCancelCause(x.caller.Context())
	if x.seat != nil { // free the seat when the context ends, because the caller may never close the body
		context.AfterFunc(x.ctx, x.seat.release)
	}
	if timeout > 0 {
		x.timer = time.AfterFunc(timeout, x.expire)
	}
	traced := httptrace.WithClientTrace(x.ctx, &httptrace.ClientTrace{
		GetConn: func(string) { x.connecting.Store(true) },
		GotConn: func(httptrace.GotConnInfo) { x.connected.Store(true) },
	})
	c := request.CallOf(traced)
	if c != nil && (x.login != nil || x.effect == request.Harmless) {
		traced, x.forget = c.Watch(traced, x.effect)
	}
	if x.login != nil {
		x.tokenUse = x.login.use()
	}
	out := x.outgoing.WithContext(traced)
	if out.Body != nil && out.Body != http.NoBody && out.GetBody == nil {
		x.upload = &upload{ReadCloser: out.Body}
		out.Body = x.upload
	}
	sendInTime(out) // makes the body fail with errLate if it is read after the request's deadline
	if x.effect == request.Write || x.effect == request.Read && c != nil && c.SendsOnce {
		sendOnce(out)
	}
	return out
}

// expire cancels the request at its timeout. A body that the caller is not
// reading does not count against the host.
func (x *exchange) expire() {
	if x.answered.Load() && !x.reading.Load() {
		_ = x.call.Done(x.caller.Context(), nil)
	}
	x.cancel(errTimeout)
}

// stop releases the timer, the context and the seat.
func (x *exchange) stop() {
	if x.timer != nil {
		x.timer.Stop()
	}
	x.cancel(nil)
	x.seat.release()
}

// unlessReturned runs at the end of RoundTrip. It aborts the call if the base transport
// panicked or called Goexit.
func (x *exchange) unlessReturned() {
	request.EndExchange(x.caller.Context())
	if !x.returned {
		x.call.Abort()
		x.stop()
	}
}

// fail ends an exchange without a response. If invalid is set, the request
// itself is at fault.
func (x *exchange) fail(err error, invalid bool) error {
	x.returned = true
	defer x.stop()
	e := x.describe(err)
	e.notSent = x.connecting.Load() && !x.connected.Load()
	if !e.notSent && !invalid {
		x.noteUncertain()
	}
	switch {
	case x.caller.Context().Err() != nil: // the breaker judges a cancellation or a deadline itself
	case invalid:
		e.notSent = true
		x.call.Withdraw()
		return handler.Permanent(e)
	case x.upload != nil && x.upload.failed.Load(), errors.Is(err, errLate):
		x.call.Withdraw() // not the host's fault
		return e
	}
	return x.recordError(e)
}

func (x *exchange) isResend() bool { return x.after.login != nil }

// mayHaveStaleToken reports whether a new token could change a 401. A resend has had that chance. So has the trial
// after refused credentials, because the token was dropped when the breaker opened.
func (x *exchange) mayHaveStaleToken() bool {
	return x.login != nil && !x.isResend() && !x.awaitsCredentials()
}

// discard ends an exchange whose token the host has refused. The host has done nothing, so the request does not
// count for the ledger. The breaker judges the resend instead. If there can be none, it counts the refusal of a token
// that has never worked, or else no refusal could open it.
func (x *exchange) discard(resp *http.Response) refusal {
	x.returned = true
	defer x.stop()
	r, hasWorked := x.login.refuse()
	excerpt(resp.Body)
	if hasWorked || canRewind(x.caller) {
		x.call.Withdraw()
	} else {
		_ = x.call.Done(x.caller.Context(), breaker.Refused(statusError(resp)))
	}
	return r
}

// answer classifies the status and wraps the body, which finishes the exchange.
func (x *exchange) answer(resp *http.Response, s signal, limit *rateLimit) {
	x.returned, x.signal = true, s
	ctx := x.caller.Context()
	if resp.StatusCode >= http.StatusInternalServerError {
		x.noteUncertain()
	}

	// Check finds the exchange in the context of resp.Request. A success needs none. But if the caller has
	// resent the Request of an earlier response, that context has the earlier exchange, which x must replace.
	if !isSuccess(s.status) || exchangeOf(resp) != nil {
		resp.Request = x.caller.WithContext(context.WithValue(ctx, exchangeKey{}, x))
	}
	if s.status != http.StatusTooManyRequests {
		limit.endStreak() // any other answer ends the host's series of 429s
	} else if x.mayBeLimit(ctx, resp) {
		x.wait, x.limited = limit.note(ctx, s)
	}
	switch status := s.status; {
	case x.limited:
		_ = x.call.Done(ctx, request.RateLimited(statusError(resp)))

	case isFailure(status):
		x.failed = x.countFailure(ctx, resp)

	case isRefusal(status) && x.after.isCleared() && !x.call.Trial():
		// The credentials work for other requests. Resends wait together, so they would open the breaker by
		// being refused in a row.
		x.refused = true
		x.call.Withdraw()

	case isRefusal(status):
		x.refused = true
		_ = x.call.Done(ctx, breaker.Refused(statusError(resp)))

	case status == http.StatusSwitchingProtocols:
		_ = x.call.Done(ctx, nil)
		if x.timer != nil {
			x.timer.Stop() // an upgraded connection has no timeout
		}
		x.seat.release()
		if conn, ok := resp.Body.(io.ReadWriteCloser); ok {
			resp.Body = &upgraded{ReadWriteCloser: conn, x: x}
			return
		}
	}
	if resp.Body == http.NoBody {
		_ = x.finish(nil)
		return
	}
	resp.Body = &body{ReadCloser: resp.Body, x: x}
	x.answered.Store(true)
}

// mayBeLimit reports whether a 429 may be treated as a rate limit, and not as a failure.
//
// A 429 in answer to a trial is no rate limit. Nor is a stored reply, which only repeats an old answer.
//
// For some calls of the ledger (package dedup/calls), each 429 leaves the outcome unknown and makes a dead
// letter. Their 429 is a rate limit only if it has a Retry-After, or [Config.RateLimit] has recognised it.
// Otherwise the wait would be a guess, and each call that is sent too early would become a dead letter too.
// It is safer to let the breaker open, because an open breaker risks only one call at a time.
func (x *exchange) mayBeLimit(ctx context.Context, resp *http.Response) bool {
	if x.call.Trial() || statusError(resp).isStoredReply {
		return false
	}
	_, named := retryAfter(resp.Header, time.Now())
	c := request.CallOf(ctx)
	return named || x.signal.custom || c == nil || x.effect == request.Harmless || !c.RateLimitNeedsOperator()
}

// countFailure reports a failure status to the breaker. It returns false if the breaker
// took it for a stored reply: an old error that the provider resends for a repeated
// idempotency key. Such a reply concerns that key, and not the host.
func (x *exchange) countFailure(ctx context.Context, resp *http.Response) bool {
	statusErr := statusError(resp)
	if x.signal.asked && !statusErr.isStoredReply {
		x.breaker.HoldUntil(time.Now().Add(x.signal.delay))
	}
	stored := statusErr.isStoredReply || request.SuspectsStoredReply(ctx, statusErr)
	return breaker.Of(x.call.Done(ctx, statusErr)) != nil || !stored // Of is not nil if Done counted a failure
}

// finish ends the exchange. err is nil if the body was read completely or
// closed. After a failed read, finish returns the error for the body's reader.
func (x *exchange) finish(err error) error {
	x.finished.Do(func() {
		if err == nil {
			_ = x.call.Done(x.caller.Context(), nil)
		} else {
			x.noteUncertain()
			x.err = x.recordError(x.describe(err))
		}
		x.stop()
	})
	if x.err == nil { // the exchange has succeeded, so err is nil or comes from a Read after its end
		return err
	}
	return x.err
}

// noteUncertain tells the ledger of package dedup/calls that the request has failed, but may have been executed.
func (x *exchange) noteUncertain() {
	if c := request.CallOf(x.caller.Context()); c != nil {
		c.Log.NoteUncertain(x.effect)
	}
}

// recordError ends the call with e.
func (x *exchange) recordError(e *RequestError) error {
	return x.report(x.conclude(x.caller.Context(), x.call, e))
}

// conclude ends a call of the breaker with e, and marks a counted failure as unavailable.
func (d *dependency) conclude(ctx context.Context, call *breaker.Call, e *RequestError) error {
	err := call.Done(ctx, e)
	if breaker.Of(err) == d.breaker {
		return handler.Unavailable(err)
	}
	return err
}

// report returns the error of the request for its caller.
func (x *exchange) report(err error) error {
	if x.effect == request.Harmless {
		err = request.MarkHarmless(err)
	}
	return request.RecordError(x.caller.Context(), err)
}

// describe adds the target to err. It substitutes errTimeout if the timeout
// cancelled the request.
func (x *exchange) describe(err error) *RequestError {
	if x.caller.Context().Err() == nil && errors.Is(context.Cause(x.ctx), errTimeout) {
		err = errTimeout
	}
	return &RequestError{Target: targetOf(x.caller), Err: err}
}

type exchangeKey struct{}

// exchangeOf returns the exchange of an unsuccessful response, or nil.
func exchangeOf(resp *http.Response) *exchange {
	if resp.Request == nil {
		return nil
	}
	x, _ := resp.Request.Context().Value(exchangeKey{}).(*exchange)
	return x
}
