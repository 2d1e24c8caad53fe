package wire

import (
	"slices"
	"time"
)

// The points of an external call, in order. [AfterSend] also applies: the
// provider has the request and has not responded. So does [Stopped]: the
// process resumes after another has taken over the call.
const (
	BeforeIntent       Point = "before-intent"        // nothing is written yet
	AfterIntent        Point = "after-intent"         // the intent to call is committed
	AfterAnswer        Point = "after-answer"         // the provider's answer was read
	BeforeResultCommit Point = "before-result-commit" // the result is known, but not recorded
	BeforeHandlerTx    Point = "before-handler-tx"    // its result is committed, the handler's transaction has not begun
)

// CallPoints returns all points of a call.
func CallPoints() []Point {
	return []Point{BeforeIntent, AfterIntent, AfterSend, AfterAnswer, BeforeResultCommit, BeforeHandlerTx, Stopped}
}

// Calls is the pseudo-broker of the campaign in which each stored message calls
// a provider.
const Calls Broker = "calls"

// TypedCalls is like [Calls], but the callers use the packages provider and jobs.
// A caller from a release without those packages makes untyped calls instead.
const TypedCalls Broker = "typed-calls"

// CallBrokers returns the pseudo-brokers whose messages call a provider.
func CallBrokers() []Broker { return []Broker{Calls, TypedCalls} }

// MakesCalls reports whether b is one of [CallBrokers].
func (b Broker) MakesCalls() bool { return slices.Contains(CallBrokers(), b) }

// Types of the messages that make a call.
const (
	Keyed      = "keyed"       // the provider supports idempotency keys
	Asked      = "asked"       // no keys; the provider is queried if the outcome is unknown
	AskedFirst = "asked-first" // like Asked, and also queried before the first call
	KeyedAsked = "keyed-asked" // keys; the provider is queried if a repeat does not resolve the call
)

// Unwanted is the type of the messages that a caller's middleware skips.
const Unwanted = "unwanted"

// A call times out after CallTimeout, and has certainly ended after a further
// CallGrace. Late work finishes in between. On an overloaded machine, the
// provider rejects work older than CallMaxWait.
const (
	CallTimeout = 300 * time.Millisecond
	CallLate    = 600 * time.Millisecond
	CallMaxWait = 1500 * time.Millisecond
	CallGrace   = 2 * time.Second
)

// CallRate is the number of requests that all callers together may begin in a second. A wave of
// messages exceeds it, and a further request still gets its turn within CallTimeout.
const CallRate = 50

// IsUnconditional reports whether message n makes its call without StepIf. The ledger then
// commits the intent together with the lease, which is another path.
func IsUnconditional(n int) bool { return n%3 == 1 }

// CallStep is the name of the call in the ledger.
const CallStep = "create-invoice"
