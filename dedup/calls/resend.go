package calls

import (
	"errors"
	"fmt"
	"net/http/httptrace"
)

// An SDK usually resends a request after a 5xx or a lost response, inside one run of the user's function.
// The provider may have executed that request, which is then an open write. Without an idempotency key, it
// would execute the resend too. The ledger cannot tell a resend from another write, so it refuses both.

var errResend = errors.New("a further request was not sent, because an earlier write without an idempotency key got a 5xx, or has no response")

// hasUncertainWrite reports whether a write has ended with an unknown outcome. httpbreaker reports that for its
// requests. Of another client, the ledger sees only that a response has not begun.
func (a *admission) hasUncertainWrite() bool {
	return a.call.Log.HasUncertainWrite() || a.wire.counts().awaitsAnswer && !a.call.Log.InExchange()
}

// checkResend returns errResend if the next request must not be sent. It then cancels the function's
// context, which also ends the retries of an SDK. It is called with mu held.
func (a *admission) checkResend(isRead bool) error {
	if !a.hasUncertainWrite() {
		return nil
	}
	a.call.Log.NoteUncertainWrite() // the response to this request will say nothing about that write
	a.followsUncertainWrite = true
	isProtected := a.call.HasKey && (!a.expectsHeader || !a.wire.counts().lacksKey())
	if isRead || isProtected {
		return nil
	}
	a.refusedResend = true
	a.cancel(errResend)
	return errResend
}

// noteConn runs when a client has got a connection. If that was idle, net/http may write the request over
// HTTP/1.1 although checkResend has just cancelled its context. So the wire must stop that request.
func (a *admission) noteConn(info httptrace.GotConnInfo) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.refusedResend {
		a.wire.refuse(info.Conn)
	}
}

// mayHaveResent reports whether the function has begun a request after an open write.
func (a *admission) mayHaveResent() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.followsUncertainWrite
}

// explainRefusal adds errResend to the function's error, which often says only "context canceled".
func (a *admission) explainRefusal(err error) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if err == nil || !a.refusedResend || errors.Is(err, errResend) {
		return err
	}
	return fmt.Errorf("%w: %w", errResend, err)
}
