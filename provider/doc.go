// Package provider makes typed calls to other services, such as a payment provider or a mail server.
//
// A request to another service is not part of your transaction, so a rollback cannot undo it. If its response
// is lost, a plain retry may charge a customer twice. This package therefore records each call in the ledger of
// package [calls], and repeats it only when that is safe.
//
// A [Provider] describes one service. A [Call] changes something there, once for each message. A [Read] fetches
// the current state, and does so again in each attempt. Both send their request outside any transaction, and then
// pass the decoded result to your function Then, in the message's transaction:
//
//	psp, err := provider.New(pool, provider.Config{
//		URL:       "https://api.example.com/v1",
//		KeyHeader: "Idempotency-Key",
//		Calls:     calls.Options{KeyTTL: 24 * time.Hour},
//	})
//	...
//	pay := provider.Call[Bill, Payment]{
//		Request: func(b Bill) provider.Request { return provider.Request{Path: "/charges", Body: b} },
//		Then:    recordPayment,
//	}.At(psp)
//
// Pass that [Handler] to the method Run of a kind of package jobs. For a broker's message or a webhook, use
// pay.Func() as the consumer's handler.
//
// # Responses of a call
//
// A call counts as done only when its response has been decoded:
//
//   - A 2xx that fits the result type is done. If that type is an empty struct, any 2xx fits, except HTML.
//   - A 2xx with an HTML page usually comes from a proxy, so the outcome is unknown. A body is HTML if it begins
//     with "<!doctype html" or "<html", in any case, after any comments or XML declaration. Its Content-Type
//     does not matter.
//   - Any other 2xx would not fit in a repeat either. So the ledger at once asks [Call.WasItDone], and unless that
//     answers Yes, the call needs an operator. The same applies to a redirect, and to a body above 16 MiB.
//   - A refusal, such as a 400 or a 404, makes a dead letter, unless it is one of [Call.Declines].
//   - After a 5xx, a timeout or a crash, the outcome is unknown.
//
// If the outcome is unknown and the provider has idempotency keys, the ledger repeats the call under the same key.
// Otherwise it asks WasItDone, or leaves the call to an operator.
//
// # Calls that need an operator
//
// The message of such a call becomes a dead letter with the reason call_unknown. The command "semel calls show"
// displays the idempotency key, and the first 4 KB of a response that did not fit. The operator looks the call up at the
// provider, resolves it with "semel calls resolve", and replays the message. With -done, the operator enters the
// result as the JSON of the result type. The dead letter's error shows that form.
//
// If a stored result no longer fits its type after a deploy, its message becomes a dead letter too. The call is
// not repeated. Deploy a type that reads the result, and replay the message. You can add or remove a field.
// But a result that lacks one field and has an unknown key, as after a rename, does not fit. A key that omitempty
// has left out counts as missing too, so do not use that option in a result type. The rule for renames is off if
// [Call.Step] is set, because the ledger may then hold whole responses.
//
// # Several requests for one message
//
// A message can reach only one Call or Read. For a second call, or for a call that depends on a read, add
// a job in Then. It commits together with the first result, and has its own retries and its own idempotency key.
//
// # Outages
//
// After three failures in a row, the provider's circuit breaker opens. The messages then wait and use no
// attempts, as they do under a rate limit or while the login fails. A consumer of jobs needs no setting for that.
// Give a consumer that reads from a broker the gate [Provider.Breaker], or its backlog moves into the database.
// [Provider.Stats] takes the breaker to your metrics.
//
// For a provider without a URL, each error of Send, Fetch or WasItDone counts as a failure, unless it is permanent.
// So do not mark a refused password as permanent, or every message becomes a dead letter.
//
// A provider without idempotency keys is the exception: each call that gets a 5xx has an unknown outcome, so a
// few calls need WasItDone or an operator before the breaker opens.
//
// # database/sql, sqlx and GORM
//
// Then gets a pgx.Tx. To use the same transaction as a *sql.Tx, put that code into a function f, and return
// sqltx.Func(f)(ctx, tx, msg). Within f, the packages sqltx, sqlxtx and gormtx work as in any handler.
//
// # Moving from calls.Step
//
// A Call continues the calls that a [calls.Step] has begun, and the reverse, so both can run during a deploy.
// Keep the consumer's name and the options, set [Call.Step] to the old step's name, and send the same request.
// A stored result loads if it is the JSON of the result type. For any other stored result, use the result type []byte.
package provider
