package calls

import (
	"cmp"
	"errors"
	"fmt"
	"net/http/httptrace"

	"github.com/semel-go/semel/internal/provider/request"
)

// An SDK usually resends a request after a 5xx or a lost response, inside one run of the user's function.
// The provider may have executed that request, which is then an open write. Without an idempotency key, it
// would execute the resend too. The ledger cannot tell a resend from another write, so it refuses both.
// A GET may do the work too, so the same holds for a GET after a GET.

var (
	errResend     = errors.New("a further request was not sent, because an earlier write without an idempotency key got a 5xx, or has no response")
	errResendRead = errors.New("a further request was not sent, because an earlier GET got a 5xx, or has no response: if it only reads, let HasEffect of httpbreaker say so")
)

// hasUncertainWrite reports whether a write has ended with an unknown outcome. httpbreaker reports that for its
// requests. Of another client, the ledger sees only that a response has not begun.
func (a *admission) hasUncertainWrite() bool {
	return a.call.Log.HasUncertain(request.Write) || a.wire.counts().awaitsAnswer && !a.call.Log.InExchange()
}

func (a *admission) hasUncertainRead() bool {
	return a.call.Log.HasUncertain(request.Read) || a.wire.counts().readAwaitsAnswer && !a.call.Log.InExchange()
}

// hasOpenRead reports whether a GET of httpbreaker has an unknown outcome, and no key protects its repeat.
func (a *admission) hasOpenRead() bool {
	return a.call.SendsOnce && a.call.Log.HasUncertain(request.Read)
}

// checkResend returns an error if the next request must not be sent, and then stops the function. It is
// called with mu held.
func (a *admission) checkResend(next request.Effect) error {
	if next == request.Read && a.call.SendsOnce && a.hasUncertainRead() {
		return a.refuse(errResendRead)
	}
	if !a.hasUncertainWrite() {
		return nil
	}
	a.call.Log.NoteUncertain(request.Write) // the response to this request will say nothing about that write
	a.followsUncertainWrite = true
	isProtected := a.call.HasKey && (!a.expectsHeader || !a.wire.counts().lacksKey())
	if next != request.Write || isProtected {
		return nil
	}
	return a.refuse(errResend)
}

// refuse cancels the function's context, which also ends the retries of an SDK. It is called with mu held.
func (a *admission) refuse(reason error) error {
	a.refusal = cmp.Or(a.refusal, reason)
	a.cancel(reason)
	return reason
}

func (a *admission) hasRefused(reason error) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return errors.Is(a.refusal, reason)
}

// noteConn runs when a client has got a connection. If that was idle, net/http may write the request over
// HTTP/1.1 although checkResend has just cancelled its context. So the wire must stop that request.
func (a *admission) noteConn(info httptrace.GotConnInfo) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.refusal != nil {
		a.wire.refuse(info.Conn)
	}
	a.readConn = nil
	if a.call.SendsOnce && !a.call.Log.InExchange() && a.hasUncertainRead() {
		a.readConn = info.Conn
	}
}

// noteWritten runs when a client has written the headers of a request to its buffer. Only then does the trace
// show whether the request is a GET, which net/http resends by itself over HTTP/1.1.
func (a *admission) noteWritten() {
	isWrite, isHTTP1 := a.wire.endRequest()
	a.call.Log.NoteWritten(isWrite)
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.readConn != nil && isHTTP1 && !isWrite {
		_ = a.refuse(errResendRead)
		_ = a.readConn.Close()
	}
}

// mayHaveResent reports whether the function has begun a request after an open write.
func (a *admission) mayHaveResent() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.followsUncertainWrite
}

// explainRefusal adds the reason of a refusal to the function's error, which often says only "context canceled".
func (a *admission) explainRefusal(err error) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if err == nil || a.refusal == nil || errors.Is(err, a.refusal) {
		return err
	}
	return fmt.Errorf("%w: %w", a.refusal, err)
}
