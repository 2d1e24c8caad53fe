// Package calls makes calls to external services, such as payments, invoices and emails, take
// effect only once. It is the lower-level API on which [github.com/semel-go/semel/provider] is
// built, and most programs should start with that package.
//
// An external call is not part of your database transaction. If its response is lost, you do not
// know whether the provider has done the work. This package therefore keeps a table called the call
// ledger. It records each call there before the request is sent, and records the result afterwards.
//
// In this example, send creates an invoice at the provider, and record saves the result in the
// handler's transaction:
//
//	send := func(ctx context.Context, key string, order Order) ([]byte, error) {
//		return provider.CreateInvoice(ctx, key, order) // key: its Idempotency-Key
//	}
//	record := func(ctx context.Context, tx pgx.Tx, order Order, invoice []byte, msg *handler.Message) error {
//		...
//	}
//	h := handler.Prepared(calls.Step(ledger, "create-invoice", send, calls.Options{KeyTTL: time.Hour}), record)
//
// [Step] returns a prepare function, which is a function that runs before the handler's transaction
// begins. That function makes one call. [StepIf] is similar, but makes the call only if it is still
// needed. [Ledger.Rate] limits the combined request rate of all your processes.
//
// To make several calls for one message, write your own prepare function, and use [Ledger.Do] for
// each call. Give each call its own step name, and wrap the errors of Do with %w. If you wrap them
// with %v, Semel cannot see that an error is permanent, and retries the message. A call with an
// unknown outcome is still not repeated then, but a call that the provider has rejected is sent
// again with a new idempotency key.
//
// # Writing the function
//
// The function that sends the request must use the context that it receives, and must wrap errors
// with %w. Otherwise Semel may be unable to tell whether a request was sent.
//
// Send the idempotency key in a header, or set [Options.KeyInBody] if the key is in the body.
// Forgetting the key has these consequences:
//
//   - If a request that changes something fails, and the key was not in any header, Semel treats
//     the provider as one that does not support idempotency keys. It does not repeat that call, not
//     even when an operator replays the message.
//   - After a crash, Semel does not know whether the key was sent. When the call is repeated,
//     package httpbreaker blocks such a request if it lacks the key, which has the same result.
//   - Semel cannot block the request if you use another HTTP client or a custom Base transport. So
//     it also logs one warning for each step that has succeeded without sending its key.
//
// If you classify HTTP statuses yourself, do not mark 401 and 403 as permanent. Otherwise wrong
// credentials turn every message into a dead letter.
//
// # What the result of a call means
//
// The error that your function returns tells Semel what has happened at the provider:
//
//   - nil means that the call is done. Semel stores the result, and never makes the call again.
//   - An error that is marked with [handler.Permanent] means that the provider has rejected this
//     attempt, and has done nothing for it. Do not use this mark for a 409 or a 429. If the message
//     is tried again, the call receives a new idempotency key, unless an earlier attempt has an
//     unknown outcome. A redirect is never treated as a rejection, even with this mark, and its
//     outcome is unknown.
//   - An error whose method Replayed() bool returns true means that the provider has sent an error
//     that it had stored for this key. Repeating the call would only return the same error.
//   - An error that is marked with [NotSent], or whose method NotSent() bool returns true, means
//     that the provider has not seen the request. The error of an open circuit breaker is an
//     example.
//   - If [Options.RateLimitMeansNotDone] is set, a 429 means that the provider has done nothing for
//     this attempt.
//   - If a request for which httpbreaker.Config.HasEffect returns false fails before any request
//     with an effect was sent, nothing was done.
//   - After any other error, a panic or a crash, the outcome is unknown. This includes a timeout
//     and a shutdown.
//
// The call ledger keeps up to 2,000 bytes of an error's text, and the first 4 KB of the body of the
// provider's last error response. You can see that body with the commands "semel dlq show" and
// "semel calls show", and with "Show response" in the console.
//
// Three kinds of errors have a special effect on the state of the call:
//
//   - After an error that is marked with [handler.InFlight], the call remains in the state
//     "started", and its message waits.
//   - After [handler.ErrCallUnknown], the call has the state "unknown", and its message becomes a
//     dead letter.
//   - After a request that was not sent, the call keeps its state, except that "failed" changes to
//     "ready". Semel treats the message as if its handler had returned the request's error.
//
// # How an unknown outcome is resolved
//
// If the outcome of a call is unknown, the next attempt of the message uses the first of these
// methods that is available:
//
//  1. If a result has been stored in the meantime, Semel uses that result.
//  2. If the idempotency key was sent, and the provider still remembers it according to
//     [Options.KeyTTL], Semel repeats the call with the same key.
//  3. If you have set [Options.WasItDone], Semel uses it to ask the provider, once the deadline of
//     the last attempt has passed.
//  4. Otherwise Do returns [handler.ErrCallUnknown], and an operator must run "semel calls
//     resolve".
//
// The rejection of a repeated request proves nothing about the earlier request, which may have
// succeeded. So if the provider rejects the repeat, Semel asks the provider or an operator whether
// the call was done. It does the same after a redirect or a stored error, even on the first
// attempt. Semel also asks the provider if the repeat receives a 409.
//
// Before Semel asks, it waits until the timeout of the last attempt and [Config.Grace] have passed.
// This wait does not count as an attempt of the message.
//
// # Errors of Do
//
// Do returns the error of your function with all its marks. The errors of the call ledger itself
// are marked as follows:
//
//   - The error is marked with [handler.InFlight] if another worker is making the call. The message
//     waits, which does not count as an attempt.
//   - The error is marked as an outage if one of the call ledger's SQL statements has failed, or if
//     a synchronous standby has not confirmed the call's entry.
//   - The error is marked with [handler.Permanent] if an operator must resolve the call.
//
// # Limits
//
//   - If a provider does not support idempotency keys, and offers no way to look up a call, every
//     lost response needs an operator.
//   - If your function continues for more than [Config.Grace] after its context has ended, it may
//     overlap with the next attempt.
//   - Semel keeps a call for as long as it keeps the call's message. If a message arrives again
//     after its processed id has been purged, its calls are made again.
//
// # Concurrency and shutdown
//
// A worker reserves a call with a lease, so only one worker makes the call at a time. The lease
// lasts longer than the call, and is measured by the database's clock. A worker that has lost its
// lease can still record a success, but no other result. If a shutdown interrupts a call, the
// worker releases the lease immediately, and the next attempt resolves the call.
//
// # Rare cases
//
// The page docs/reference/calls.md describes calls that send several requests, repeats that the
// provider rejects, SDKs that retry by themselves, protocols other than HTTP, replays, skipped
// messages and failovers.
package calls
