package calls

import "errors"

var (
	// ErrSettled is returned by [Ledger.Do] when another process or an operator
	// has settled the message and the call has no result. It is marked by
	// [handler.InFlight], so the inbox tries again and finds the message's
	// outcome.
	ErrSettled = errors.New("message is already settled: call not made")

	// ErrInHand is returned by [Ledger.Do] while another worker holds the lease,
	// or while an earlier attempt may be in progress. It is marked by
	// [handler.InFlight].
	ErrInHand = errors.New("call is held by another attempt")

	// ErrNotKept is returned by [Ledger.Do] and [Ledger.Result] when a call is
	// done but its result was too large or could not be encoded. It is marked by
	// [handler.Permanent], and the call is never repeated. An operator can supply
	// the result with "semel calls resolve".
	ErrNotKept = errors.New("the call is done, but its result was not kept")

	// ErrNotDone is returned by [Ledger.Result] for a call that was not made, has
	// failed, or has an unknown outcome.
	ErrNotDone = errors.New("call has no result")

	// ErrTimeout is the cause of a call's context when [Options.Timeout] expires.
	ErrTimeout = errors.New("the call got no answer in time")
)
