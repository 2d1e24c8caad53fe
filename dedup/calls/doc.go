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
// Below, a write is any request except a GET or a HEAD. With HasEffect in the Config of httpbreaker, it is any
// request for which that returns true. An OAuth login by client credentials through httpbreaker is no write.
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
// The ledger keeps the first 4 KB of the body of the provider's last error: see "Error bodies". The
// commands semel dlq show and semel calls show display it, and so does "Show response" in the
// console. The ledger also stores up to 2,000 bytes of an error's text.
//
// After an error marked by [handler.InFlight], the call stays started and its message waits.
// [handler.ErrCallUnknown] makes the call unknown, and its message a dead letter. After an unsent
// request the state is unchanged, except that failed becomes ready. The message is then treated
// as if its handler had returned the error of that request.
//
// # Several requests in one call
//
// An error describes only the function's last request. If an earlier one may have taken effect, an unsent
// request leaves the outcome unknown, and so does a refusal. With idempotency keys, that holds for a request
// that had the key in a header, and for a write with a 5xx or no response. If no header had the key, it holds for
// any write before a refusal or an unsent read. Without keys, and with [Options.AskFirst], it holds for every
// write, and for a function that has run in Breaker.Do without any HTTP request.
//
// Suppose that a function POSTs an invoice, and that its GET of the PDF then fails. If the GET met
// an open breaker, the ledger recovers as after a lost response. After a 404, it asks WasItDone, or
// else an operator. The ledger does not see a key in a request's body, so give each request with an
// effect its own step, and fetch the PDF outside the call.
//
// The ledger learns a request's method from package httpbreaker, or from HTTP/2. If another client speaks
// HTTP/1.1, it takes a request without a body for a GET, unless that is a POST, PUT or PATCH.
//
// The ledger assumes that the error is that of the request which it has seen last. So give requests that run
// in parallel a step each. If an error ends with the text of an error of a breaker, as after %v, the ledger
// treats it as that error, unless one of them is permanent.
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
// # Refused repeats
//
// Suppose that a response was lost, and the provider responds to the repeat with 422. That can mean
// "invalid request", or "already done". So the ledger keeps the key and asks WasItDone. If the lost
// attempt may still be running, it first waits for one [Config.Lease] and repeats the call once
// more.
//
// After Yes, the call is done. Otherwise it gets the state in this table. An unknown call makes its
// message a call_unknown dead letter.
//
//	Error of the call                             No       Unclear  no WasItDone
//	permanent, after an unknown outcome           failed   unknown  unknown
//	permanent, after another request's effect     failed   unknown  unknown
//	permanent, and recognised by IsDuplicate      unknown  unknown  unknown
//	permanent, with or after a redirect           unknown  unknown  unknown
//	not permanent, and marked as a stored reply   unknown  unknown  unknown
//	any other 409, after an unknown outcome       started  unknown  started
//
// A provider can do the work and then redirect. To notice a redirect that your client has followed,
// the ledger needs the transport or Check of package httpbreaker.
//
// Some providers store a 500 and return it for every repeat of that key, without marking it as
// stored. That says nothing about their health. So while the breaker is closed, a 500 in response to
// a repeat does not count towards opening it. Otherwise one message could stop all calls. The
// message uses its attempts instead, and ends as an exhausted dead letter, which is safe to replay.
// That can also happen in a real outage with only one or two messages. Only the first request of each
// call counts then, and the breaker needs three failures to open.
//
// # Bounds of repeats
//
// Some errors use none of the message's attempts, so the message could repeat its call for ever.
// The ledger therefore has its own bounds, which hold across processes and restarts. Where a bound
// has a number of tries and a time, both must be reached.
//
//   - 20 tries and 2 minutes: InFlight, or a 500 that is not marked as stored while the breaker is
//     open.
//   - 20 tries and 1 hour: a timeout, a reset, 5xx or a 429 that is not a rate limit, through a
//     breaker.
//   - 20 tries: a refusal that a breaker counts as a failure.
//   - 24 hours since the last try: the call was sent, and WasItDone keeps returning InFlight or a
//     failure through a breaker.
//
// The third bound ends in a dead letter with the reason permanent, and the others in call_unknown. A
// longer Lease extends the times of the first two, and KeyTTL can shorten them. Unsent tries, rate
// limits and refused credentials add to the number of tries, but never end the repeats themselves.
//
// # Rate limits
//
// If package httpbreaker holds back the first request of a call, the call waits in one of two ways:
//
//   - In a breaker's backlog, if its message can join one. The provider must have idempotency keys, or
//     [Options.RateLimitMeansNotDone] or MaxRate must be set. The request fails at once, and the context of
//     your [Func] ends. Any error except [handler.ErrCallUnknown] then means that nothing was done. The
//     function runs again later, as after a 429. A later request can wait in this way too, if all
//     earlier ones were a GET or a HEAD through another breaker of package httpbreaker.
//   - Otherwise the request sleeps in its worker, and the function continues afterwards. Without
//     idempotency keys and WasItDone, the call is ready during that sleep, so a crash needs no operator.
//
// A breaker's backlog is the queue of stored messages that wait for one breaker, without occupying a worker.
//
// The ledger sees only HTTP requests with the function's context. Give any other effect its own step.
//
// The ledger marks a call as started before your function runs, and learns which limit applies only
// from the first request. If that request is held back, the call stays started until the ledger's next
// SQL statement has changed the state. If a later request is held back, the call stays started while
// that request sleeps. A crash at those times leaves the outcome unknown.
//
// # Using a provider's SDK
//
// An SDK may retry a request by itself. Without an idempotency key, the provider would then do the work twice.
// So once a write has got a 5xx or no complete response, the ledger refuses any further write, and ends the
// function's context. The outcome of the call is then unknown. A GET may do the work too, so without keys the same
// holds for a GET after a GET, unless HasEffect clears it.
//
// For that, the SDK must use the call's context and a client of package httpbreaker. Of another HTTP
// client, the ledger sees no status. It notices only a write whose response has not begun, and then refuses
// any further request. Over HTTP/1.1 it also refuses a GET after such a GET. Of gRPC it sees nothing. In those
// two cases, turn off the SDK's retries.
//
// Nor does the ledger stop the resends of a Base that you give to httpbreaker. Without keys, that Base must not
// retry, and must speak only HTTP/1.1 before Go 1.27.
//
// If a provider refuses a duplicate, set [Options.IsDuplicate], or return the result from its response.
//
// Without httpbreaker.Check, give your errors the methods Replayed() bool, HTTPStatusCode() int and
// ResponseBody() []byte. The ledger reads the provider's response through them.
//
// # Providers that do not speak HTTP
//
// For a provider such as a mail server, put Breaker.Do around [Ledger.Do], and return [NotSent] if
// the connection fails. Without that mark and without idempotency keys, each refused connection
// leaves a call unknown. See also IsFailure in the Config of package breaker.
//
// If the function has another effect besides its HTTP request, give that effect its own step. The
// ledger sees only HTTP requests, and can run the function again if none was sent.
//
// # Replays and edited payloads
//
// The ledger knows a message by its id, not by its content, and never repeats a completed call for
// that id. To redo a completed call, cancel it at the provider and send a new message.
//
// An edited payload keeps its id. If an operator corrects an amount after its call is done, the
// handler gets the new amount together with the provider's response to the old one.
//
// # A message that is skipped after its call
//
// Semel holds no lock during a call. Version 2 of an order can therefore commit after version 1 has
// made its call, and a version guard then skips version 1.
//
// Middleware can skip a message after its call, and an operator can discard or remove it. The call
// then becomes unknown, whether it got a response or not, and no purge deletes it. The console, the
// metrics and semel check -max-unknown-calls report it, and semel calls show prints its result. If
// an operator reopens a discarded dead letter, its replay gets the stored result.
//
// Middleware must skip with [handler.Skip]. If it only returns nil, the message counts as
// processed, and a call with a response may go unreported. Such a call also goes unreported if its
// message is never delivered again.
//
// The inbox's ViaInbox ordering keeps a newer version of the same key from overtaking the message.
// Strict ordering is enough for stored messages and for an ordered source, but not if several
// processes call Process.
//
// # Two messages with one id
//
// A mismatch is a message with a known id but another type or payload. A replayed mismatch is a
// separate message, and makes its own calls. But two messages with one id share a call if they run at
// the same time. The one that became the mismatch may have made that call, so check at the provider
// before you replay it.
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
// # Failover
//
// With a synchronous standby, Do makes a call only after the standby has its
// intent. It returns a result only after the standby has that result.
//
// It also waits for rows that an earlier attempt, another process or an operator wrote. Each wait
// is one more commit, which concurrent calls share.
//
// While the standby is unavailable, Do reports an outage after [Config.StatementTimeout]. The
// message uses no attempt, and an unsent call keeps its earlier state. The wait counts towards
// [Options.Timeout]. If it has taken more than a quarter of that, Do sends nothing and reports an
// outage too.
//
// If the primary fails between the intent and the request, the call can stay started although
// nothing was sent. It is also started if a failover removes a result or a refusal. The ledger
// resolves such a call as it does after a lost response.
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
// # Error bodies
//
// The body of a provider's last error often gives its reason. The ledger takes up to 4 KB
// from the error's method ResponseBody() []byte.
//
// A body may echo the request, so treat it like a payload. The ledger encodes it with [Config.Codec].
// It is deleted when the call is done or purged, and when its message's dead letter is redacted or purged.
//
// The provider's next error replaces the body. No log, trace or event of a dead letter contains it. The
// console shows it only to a user with the right to see payloads, and records each look. The command
// semel cannot decode it. So if you use a codec, read it in your own console, and set
// console.Config.Codec. Without the ledger, only httpbreaker.StatusError has the body.
package calls
