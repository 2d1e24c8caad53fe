// Package calls makes external calls, such as payments, invoices and emails,
// take effect once. Such a call is outside the database transaction, and
// without an answer its outcome is unknown. A ledger therefore records the
// intent before each call and the result after it.
//
//	send := func(ctx context.Context, key string, order Order) ([]byte, error) {
//		return provider.CreateInvoice(ctx, key, order) // key: its Idempotency-Key
//	}
//	record := func(ctx context.Context, tx pgx.Tx, order Order, invoice []byte, msg *handler.Message) error {
//		...
//	}
//	h := handler.Prepared(calls.Step(ledger, "create-invoice", send, calls.Options{}), record)
//
// [Step] makes one call for a route. For several calls, use [Ledger.Do] in a prepare
// function of your own.
//
// # What the answer of a call means
//
//   - nil: done. The result is stored; the call is never made again.
//   - an error marked by [handler.Permanent]: the provider refused this attempt and did
//     nothing for it. A 409 or a 429 does not mean that. If no earlier attempt has an
//     unknown outcome, the call gets a new key when the message is tried again.
//     A redirect is no refusal, even with this mark: its outcome is unknown.
//   - an error with a method Replayed() bool that returns true: the provider sent a
//     stored error, so a repeat cannot resolve the call.
//   - an error with a method NotSent() bool that returns true, as that of an open
//     breaker: the provider has seen nothing.
//   - a 429, with [Options.RateLimitMeansNotDone]: the provider did nothing for this attempt.
//   - any other error, a panic or a crash: the outcome is unknown. This
//     includes a timeout and a shutdown.
//
// The ledger keeps the body of the provider's last error for operators: see [ErrorBody].
//
// # How an unknown outcome is resolved
//
// The next attempt of the message uses the first of these that is available:
//
//   - The stored result.
//   - A repeat under the same key, while the provider remembers it
//     ([Options.KeyTTL]).
//   - A question to the provider ([Options.WasItDone]), after the deadline of
//     the last attempt.
//   - An operator: Do returns [handler.ErrCallUnknown], and the operator runs
//     semel calls resolve.
//
// An answer proves something about its own attempt only. If the provider
// redirects, refuses the repeat or sends a stored error, the ledger asks the
// provider or an operator. It also asks the provider after a 409 to a repeat.
// Repeats that cost the message no attempt have bounds, which docs/guides/calls.md lists.
//
// # Errors of Do
//
// Do returns the error of the call with its marks. The ledger marks its own
// errors as follows:
//
//   - [handler.InFlight]: another worker holds the lease. The message waits and
//     spends no attempt.
//   - [handler.Outage]: a statement of the ledger failed, or a synchronous
//     standby did not confirm the call's record.
//   - [handler.Permanent]: an operator must resolve the call.
//
// # Failover
//
// With a synchronous standby, Do makes a call only after the standby has its
// intent. It returns a result only after the standby has that result.
//
// # Limits
//
// If a provider has no idempotency keys and cannot be asked, every lost answer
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
package calls
