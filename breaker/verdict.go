package breaker

import (
	"context"
	"errors"

	"github.com/semel-go/semel/internal/provider/request"
	"github.com/semel-go/semel/internal/provider/twopass"
)

// verdict classifies the result of a call.
type verdict int8

const (
	// unknown means that the call says nothing about the dependency.
	unknown verdict = iota

	// answered means that the dependency works.
	answered

	// failed means that the dependency does not work.
	failed

	// refused means that the dependency refused the credentials.
	refused

	// limited means that the dependency asks for a wait. That says nothing about its health.
	limited
)

// evidence has the facts about a call that has ended. The zero value is a success.
type evidence struct {
	err error

	// callerErr is the error of the caller's context.
	callerErr error

	// hadTime reports that the call has run for [Config.Patience], or is a trial.
	hadTime bool

	// askedForStep reports that the call has only asked the inbox to run its handler a second time.
	askedForStep bool

	// mayBeStored reports a 500 in answer to a repeat, which the provider may have stored under the
	// idempotency key.
	mayBeStored bool

	// isOutageEvident reports that the breaker is not closed, or that another process has met an outage.
	isOutageEvident bool
}

// judge decides what a call says about the dependency. The first matching case applies. isFailure is
// [Config.IsFailure].
func judge(e evidence, isFailure func(error) bool) verdict {
	switch err := e.err; {
	case err == nil:
		return answered
	case errors.Is(err, twopass.ErrPending): // the breaker judges the handler's second run
		return unknown
	case errors.Is(e.callerErr, context.DeadlineExceeded):
		if e.hadTime {
			return failed
		}
		return unknown
	case e.callerErr != nil, errors.Is(err, ErrOpen): // the caller has cancelled, or another breaker has rejected the call
		return unknown
	case request.IsFromLedger(err):
		return unknown
	case e.askedForStep: // middleware has replaced ErrPending; no second run would follow an expired deadline
		return unknown
	case request.IsStoredReply(err): // the provider works, because it has resent the error of this idempotency key
		return answered
	case request.IsRateLimited(err):
		return limited
	case isRefused(err):
		return refused
	case isFailure == nil || isFailure(err):
		if e.mayBeStored && !e.isOutageEvident { // one key must not open the breaker for all others
			return unknown
		}
		return failed
	case request.IsNotSent(err):
		return unknown
	default:
		return answered
	}
}
