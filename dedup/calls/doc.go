// Package calls makes external calls, such as payments, invoices and emails,
// take effect once. Such a call is outside the database transaction, and
// without a response its outcome is unknown. A ledger therefore records the
// intent before each call and the result after it.
//
//	send := func(ctx context.Context, key string, order Order) ([]byte, error) {
//		return provider.CreateInvoice(ctx, key, order) // key: its Idempotency-Key
//	}
//	record := func(ctx context.Context, tx pgx.Tx, order Order, invoice []byte, msg *handler.Message) error {
//		...
//	}
//	h := handler.Prepared(calls.Step(ledger, "create-invoice", send, calls.Options{KeyTTL: time.Hour}), record)
//
// [Step] returns a prepare function, which makes one call before the handler's transaction. [StepIf]
// makes it only if it is still needed. For several calls, use [Ledger.Do] in a prepare function of your own.
// [Ledger.Rate] limits the requests of all processes together.
//
// Give each of those calls its own step name, and wrap the error of Do with %w. With %v, a
// permanent error is hidden and the message is retried: a call with an unknown outcome is still not
// repeated, but a refused call is resent under a new key.
//
// # Writing the function
//
// Send the request with the function's context, and wrap its errors with %w. Otherwise the ledger
// might not know whether a request was sent.
//
// Send the idempotency key in a header, or set [Options.KeyInBody]. If a write fails and no header has had
// the key, the ledger treats the provider as one without keys: it does not repeat that call, not even in a
// replay. After a crash, the ledger does not know whether the key was sent. Package httpbreaker then holds back
// a write that lacks it, with the same result. It cannot do that for another client or a custom Base, so the ledger
// also warns once for a step that has succeeded without its key.
//
// If you classify HTTP statuses yourself, do not mark 401 and 403 as permanent, or wrong
// credentials make a dead letter of every message.
//
// # What the result of a call means
//
//   - nil: done. The result is stored; the call is never made again.
//   - an error marked by [handler.Permanent]: the provider refused this attempt and did
//     nothing for it. A 409 or a 429 does not mean that. If no earlier attempt has an
//     unknown outcome, the call gets a new key when the message is tried again.
//     A redirect is not a refusal, even with this mark: its outcome is unknown.
//   - an error with a method Replayed() bool that returns true: the provider sent a
//     stored error, so a repeat cannot resolve the call.
//   - an error marked by [NotSent], or with a method NotSent() bool that returns true, as
//     that of an open breaker: the provider has not seen this request.
//   - a 429, with [Options.RateLimitMeansNotDone]: the provider did nothing for this attempt.
//   - the error of a request that HasEffect clears, before any write: nothing was done.
//   - any other error, a panic or a crash: the outcome is unknown. This
//     includes a timeout and a shutdown.
//
// The ledger keeps the first 4 KB of the body of the provider's last error. The
// commands semel dlq show and semel calls show display it, and so does "Show response" in the
// console. The ledger also stores up to 2,000 bytes of an error's text.
//
// After an error marked by [handler.InFlight], the call stays started and its message waits.
// [handler.ErrCallUnknown] makes the call unknown, and its message a dead letter. After an unsent
// request the state is unchanged, except that failed becomes ready. The message is then treated
// as if its handler had returned the error of that request.
//
// # How an unknown outcome is resolved
//
// The next attempt of the message uses the first of these that is available:
//
//   - The stored result.
//   - A repeat under the same key, while the provider remembers it
//     ([Options.KeyTTL]), if that key was sent.
//   - A question to the provider ([Options.WasItDone]), after the deadline of
//     the last attempt.
//   - An operator: Do returns [handler.ErrCallUnknown], and the operator runs
//     semel calls resolve.
//
// A response proves something about its own attempt only, and nothing about an earlier one. So if the
// provider redirects, refuses the repeat or sends a stored error, the ledger asks the provider or an
// operator whether the call was done. It also asks the provider after a 409 to a repeat.
// Before it asks, the ledger waits until the last attempt's timeout and [Config.Grace] have passed.
// The message uses no attempt meanwhile.
//
// # Errors of Do
//
// Do returns the error of the call with its marks. The ledger marks its own
// errors as follows:
//
//   - [handler.InFlight]: another worker holds the lease. The message waits, which
//     does not count as an attempt.
//   - An outage: a statement of the ledger failed, or a synchronous
//     standby did not confirm the call's record.
//   - [handler.Permanent]: an operator must resolve the call.
//
// # Limits
//
// If a provider has no idempotency keys and cannot be asked, every lost response
// needs an operator. A call that outlasts its context by more than
// [Config.Grace] may overlap the next attempt. Calls are kept as long as their
// messages. A message that arrives after its record was purged makes its calls
// again.
//
// # Concurrency and shutdown
//
// One worker at a time holds the lease of a call. The lease outlasts the call
// and uses the database's clock. A worker that has lost its lease can record
// only a success. If a shutdown interrupts a call, the worker releases the
// lease immediately and the next attempt resolves the call.
//
// # Rare cases
//
// The page docs/reference/calls.md covers several requests in one call, refused repeats,
// the retries of an SDK, protocols other than HTTP, replays, skipped messages and failovers.
package calls
