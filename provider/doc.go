// Package provider makes typed calls to other services, such as a payment provider or a mail
// server, so that each call takes effect only once.
//
// A request to another service is not part of your transaction, so a rollback cannot undo it. If
// the response is lost, a plain retry may charge a customer twice. This package prevents such a
// double charge. It records each call in the call ledger, a table that package [calls] manages, and
// repeats a call only when that is safe.
//
// A [Provider] describes one service, to which you can send two kinds of requests:
//
//   - A [Call] changes something at the provider, and takes effect once for each message.
//   - A [Read] fetches the provider's current state, and is sent again in every attempt.
//
// Both send their request outside any transaction. They then pass the decoded result to your
// function Then, which runs in the message's transaction. For example, this call charges a bill,
// and saves the payment with recordPayment:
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
// Here, pay is a [Handler]. To use it for a background job, pass it to the method Run of a
// jobs.Kind. To use it for the messages of a broker or for webhooks, make pay.Func() the consumer's
// handler.
//
// # Responses of a call
//
// A call is done only when its response has been decoded. The provider's response is interpreted as
// follows:
//
//   - After a 2xx whose body can be decoded into the result type, the call is done. If the result
//     type is an empty struct, any body except HTML is accepted.
//   - A 2xx with an HTML page usually comes from a proxy, so the outcome of the call is unknown. A
//     body counts as HTML if it begins with "<!doctype html" or "<html", in upper or lower case,
//     after any comments or XML declaration. The Content-Type header is ignored.
//   - If any other 2xx cannot be decoded, repeating the call would not help. So Semel immediately
//     calls [Call.WasItDone], your function that looks up the call at the provider. Unless that
//     function returns Yes, the call needs an operator. The same applies to a redirect, and to a
//     body that is larger than 16 MiB.
//   - If the provider rejects the request, for example with a 400 or a 404, the message becomes a
//     dead letter, which is kept for an operator. The exceptions are the responses that you specify
//     in [Call.Declines].
//   - After a 5xx, a timeout or a crash, the outcome is unknown.
//
// If the outcome is unknown and the provider supports idempotency keys, Semel repeats the call with
// the same key. Otherwise Semel calls WasItDone, or leaves the call to an operator.
//
// # Calls that need an operator
//
// When Semel cannot find out whether a call took effect, the message becomes a dead letter with the
// reason call_unknown. An operator then takes these steps:
//
//  1. Run "semel calls show". It displays the idempotency key, and the first 4 KB of a response
//     that could not be decoded.
//  2. Look up the call at the provider.
//  3. Enter the outcome with "semel calls resolve". With the flag -done, give the result as the
//     JSON form of the result type. The dead letter's error shows that form.
//  4. Replay the message.
//
// # Changing the result type
//
// The call ledger stores the result of each call. If a stored result no longer matches the result
// type after a deploy, its message becomes a dead letter, and the call is not repeated. Deploy a
// type that can read the result, and then replay the message.
//
// You can safely add a field or remove a field, but do not rename one. A stored result does not
// match if it both lacks an expected key and has an unknown key. A key that was left out because of
// omitempty also counts as missing, so do not use that option in a result type. If [Call.Step] is
// set, Semel does not check for renamed keys, because the call ledger may then contain whole
// responses.
//
// # Several requests for one message
//
// Each message can be handled by only one Call or Read. If you need a second call, or a call that
// depends on a read, add a job in Then. The job is committed together with the first result, and
// has its own retries and its own idempotency key.
//
// # Outages
//
// Each provider has a circuit breaker, which opens after three failures in a row. While the breaker
// is open, the messages that need the provider wait, which does not count as an attempt. They wait
// in the same way during a rate limit, and while logging in to the provider fails.
//
// A consumer of jobs needs no configuration for this. If a consumer reads from a broker, add
// [Provider.Breaker] to its inbox.Config.Gates, so that the consumer pauses during an outage.
// Otherwise the waiting messages move from the broker into your database. To include the breaker in
// your metrics, use [Provider.Stats].
//
// If a provider has no URL because it does not use HTTP, every error from Send, Fetch or WasItDone
// counts as a failure of the provider, unless the error is marked as permanent. So do not mark a
// rejected password as permanent, or every message becomes a dead letter.
//
// An outage needs more attention if the provider does not support idempotency keys. Each call that
// receives a 5xx has an unknown outcome and cannot be repeated, so the few calls before the breaker
// opens need WasItDone or an operator.
//
// # database/sql, sqlx and GORM
//
// The function Then receives a pgx.Tx. To use the same transaction as a *sql.Tx, move your code
// into a function f, and let Then return sqltx.Func(f)(ctx, tx, msg). Inside f, the packages sqltx,
// sqlxtx and gormtx work as they do in any handler.
//
// # Moving from calls.Step
//
// A Call can finish a call that a [calls.Step] has begun, and the other way round, so both versions
// of your code can run during a deploy. For that to work, keep the consumer's name and the options,
// set [Call.Step] to the name of the old step, and send the same request.
//
// A Call can load a result that the step has stored if that result is the JSON form of the result
// type. If the step stored anything else, use []byte as the result type.
package provider
