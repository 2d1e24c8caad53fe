// Package httpbreaker puts a circuit breaker, timeouts and a retry budget in front
// of every HTTP request to a dependency.
//
//	bank := httpbreaker.New(httpbreaker.Config{})
//	client := bank.Client()
//	...
//	resp, err := client.Do(req) // req has the context of your prepare function
//	if err != nil {
//		return err
//	}
//	if err := httpbreaker.Check(resp); err != nil {
//		return err
//	}
//	defer resp.Body.Close()
//
// Give a provider's SDK the result of [Transport.SDKClient] instead.
//
// If the provider limits your rate, set [Config.MaxRate]. If it wants a token, set [Config.Login].
//
// To pause a consumer while the bank is unavailable, put the result of
// [Transport.BreakerFor] into the Gates of its inbox.
//
// # Failures
//
// The breaker of a host opens after three consecutive failures. Failures are
// connection and TLS errors, resets, an incomplete response after
// RequestTimeout, a 429 that is not a rate limit, and 5xx except 501 and 505. Status 401
// and 403 are counted separately: five in a row also open the breaker, and an operator
// must check the credentials. Any other response counts as a success once its
// body is read or closed. A request that the caller cancels is not counted.
//
// A stored reply is a provider's first response to an idempotency key, which it resends
// for each repeat. It concerns that one key and is not a failure of the host. The header
// "Idempotent-Replayed: true" marks it. Some providers store a 500 without that header.
// So when the ledger of package dedup/calls repeats a request, a closed breaker does not
// count a 500 either.
//
// A Retry-After header on a failure postpones the next half-open probe of an open
// breaker. It holds seconds, with or without a fraction, a date, or a Unix time in
// seconds or milliseconds.
//
// # Rate limits
//
// The wait of a 429 is the first of these that applies:
//
//   - The result of [Config.RateLimit].
//   - Retry-After.
//   - The reset of a quota, unless that quota has requests left. The headers are RateLimit, and
//     Reset and Remaining with the prefix RateLimit-, X-RateLimit- or X-Rate-Limit-.
//   - One second, or a fifth of the time for which the host has refused everything, if that is longer.
//     If your provider allows no burst of a second's requests, let Config.RateLimit return a shorter wait.
//
// A 403 counts as a 429 if it has Retry-After, or a quota with a reset and 0 requests left.
//
// A 429 with a wait of at most [Config.RateLimitWait] is a rate limit. It is neither
// a failure nor a success. If the error of [Check] reaches the inbox, its message waits for that
// time, at least 100 ms, and uses no attempt. [breaker.Stats.RateLimited] counts these responses.
//
// One refusal may concern only its own message. If the host refuses two messages in a row, the
// transport begins a hold: it sends the host no request until the wait of that 429 is over. A message
// that was refused before begins no hold. Outside an inbox, one refusal is enough for a hold.
//
// A breaker's backlog is the queue of stored messages that wait for it, without occupying a worker.
//
// During a hold, a request sleeps for at most 2.5 s, or for a quarter of the time until its context's
// deadline if that is less. If the hold lasts longer, the request fails with a [breaker.OpenError].
// The breaker stays closed, and no attempt is used.
//
// If the message can wait in the breaker's backlog, the request fails at once instead of sleeping. But after a wait in
// the backlog, the handler would repeat the requests that it has already sent in this attempt. So if it has
// sent one, and the hold ends within the allowed sleep, the request sleeps. Here and below, an earlier GET or
// HEAD to another breaker does not count, because it may be repeated. Package calls has further rules.
//
// If a host refuses all requests for longer than RateLimitWait, its 429s count as failures.
// So does a 429 in response to a probe. So does a 429 after which an operator must resolve a call of
// the ledger, unless it has Retry-After or Config.RateLimit recognises it.
//
// If one message was asked to wait for more than 5 minutes in total, further refusals use its
// attempts. Only the waits after its own refusals count, and not its time behind other messages, so
// a long backlog uses no attempts. A breaker's backlog keeps that sum. After any other wait in the inbox, the 5
// minutes begin again.
//
// A waiting message of a broker or the inbox holds up its key. The consumer's Config.Held says
// where it waits. A message of Process or a webhook waits up to twice, for at most the
// consumer's QuickMaxDelay. For a longer wait it is stored, so under BestEffort later messages can
// overtake it. A held request occupies its worker while it sleeps.
//
// The log warns once a minute, and the semel_breaker_rate_limited_calls_total metric counts the
// refusals. More workers do not help against a rate limit.
//
// # Turns
//
// With [Config.MaxRate], each request books a turn in the database, and sleeps until then. If the next turn is
// not close:
//
//   - The first request of an attempt fails at once with a [breaker.OpenError], if its message can wait in
//     the breaker's backlog. The backlog gets the turns before new messages do.
//   - Any other first request of a source's message or of a call sleeps as during a hold, and then fails in
//     the same way. Outside those, it sleeps until its context ends.
//   - A later request of an attempt, and the resend after a 401, go first. They sleep for up to half of
//     their time, so the timeout of a call must be above twice the time between two requests.
//
// Transports that use one name in one schema share its turns, so give them the same rate. A request of
// [Config.Login] takes a turn only if it goes through the transport.
//
// # Tokens
//
// A request waits for [Config.Login] as long as it would sleep during a hold. It then fails, but the login goes
// on, and serves the next request. The ledger does not see the requests of a login. If one fails, the request
// that needed it counts as not sent.
//
// The resend after a 401 needs the request's GetBody, which [net/http.NewRequest] sets for a body in memory.
// Without that, the request fails as not sent, and the next attempt has a new token. A 401 to the resend is an
// ordinary refusal. The names beyond [Config.MaxBreakers] log in for each request.
//
// # Concurrent requests
//
// With [Config.MaxConcurrent], each request needs one of its breaker's slots. If none is free:
//
//   - The first request of an attempt fails at once with a [breaker.OpenError], if its message can
//     wait in the breaker's backlog. So does the first request of a ledger's call, if the ledger may repeat that call
//     after a 429, and the attempt has made no request outside the ledger.
//   - Any other first request of a call, or of a source's message, waits for a quarter of the time until its deadline.
//     Then it fails in the same way. A longer wait would leave the request too little time, and a request
//     that times out after it was sent has an unknown outcome.
//   - A later request of a ledger's call gets the next free slot. After half of its time it exceeds
//     the cap, because a failure would leave the call unknown.
//   - All other requests wait until their context ends.
//
// A waiting request occupies its worker, and gets a slot before the messages in the backlog. So the cap keeps
// a slow account from occupying the workers only if the attempt's first request goes to that account.
//
// A request without a slot is not sent. It counts against neither the breaker nor the retry budget.
// It uses no attempt, unless it has waited for the whole HandlerTimeout.
//
// A call of the ledger keeps its slot from one request to the next. An attempt can reuse the slot of
// a response that it has not closed yet. Outside an inbox, close each response before the next request.
//
// # When one account delays the others
//
// With [Config.Name], each account at a provider has its own breaker and its own backlog. One account
// can still delay the others in these cases:
//
//   - A limited or unavailable account gets many messages. Each runs once before it joins the backlog,
//     because only its call tells Semel which breaker it needs.
//   - All messages of a hanging account have one message key. They run one at a time, so the
//     breaker opens only after three timeouts. Meanwhile they wait in memory, and can fill the
//     source's buffer, so that it stops fetching.
//   - The half-open probe of an open breaker hangs. New messages of its key wait in memory until it times
//     out. After a timeout, each further probe first lets the waiting ones be stored.
//   - Many timers of one slow message key are due, under BestEffort ordering. They delay
//     all other stored messages and timers of the consumer.
//   - The provider has no idempotency keys, and neither MaxRate nor the ledger's RateLimitMeansNotDone is set.
//     Each held call first waits in its worker, for up to 2.5 s.
//   - The attempt has already sent a request. Its next one then waits in its worker, as the sections
//     above describe.
//   - A long backlog drains, and new messages of its keys fill the source's buffer. The source stalls
//     for up to 2 s, and then runs for 20 s. If no other key has had a message since the backlog
//     began, that run begins at 1 s and doubles each time.
//   - More than [Config.MaxBreakers] accounts are busy, limited or unavailable at once. Further
//     accounts share one breaker.
//   - The backlogs fill the inbox up to its MaxStored, because Retry.MaxAge does not end a wait in a
//     backlog. Deliveries then wait in memory, which slows the source, and Store returns ErrFull.
//
// # A backlog after a recovery
//
// All replicas drain the backlog, and its messages get up to three of every four free workers. While
// the backlog advances, new messages of its keys wait in memory instead of joining it, so that they do
// not prolong it. A shutdown returns them to the broker.
//
// Messages in memory are unacknowledged, and could fill the source's buffer. They therefore join
// the backlog after all if the source has stalled for 2 s, or has delivered half of MaxInFlight
// meanwhile. A backlog that MaxConcurrent or MaxRate has held back takes all new messages of its keys, until it
// is empty. A stored message costs three transactions instead of one, so in these cases the backlog
// ends only if the consumer has spare capacity.
//
// # A backlog on several replicas
//
// Each replica has its own breakers, but takes messages from all backlogs. Its first request for such
// a message is a probe: unless the account has responded to that replica meanwhile, one failure or one
// 401 opens the breaker. The backlog thus keeps its order and its attempts. But a replica that gets
// 401s for its own deliveries before it finds the backlog makes up to four dead letters of its own.
//
// Three kinds of message do not count as such a probe, because the message itself may be the cause
// of the failure. They use attempts, or become dead letters, until that replica's breaker opens:
//
//   - a message that a rate limit has refused;
//   - a message that gets a 403;
//   - a message that gets a 500 on a new replica, as the only runnable message of its backlog.
//
// # Connections
//
// The default [Config.Base] keeps up to 100 idle connections.
// It closes a connection that has been idle for 4 s, because a call on one that the server has dropped
// can have an unknown outcome. If you have set MaxIdleConnsPerHost of [net/http.DefaultTransport],
// that value and its IdleConnTimeout apply instead.
//
// With HTTP/2, all requests to a host share a connection. If that is unresponsive for RequestTimeout
// plus 4 s, the default Base sends a ping. Without a response in 3 s it closes the connection, and the
// next request opens a new one. With a negative RequestTimeout it sends no such pings.
//
// A custom Base is used as it is. If it speaks HTTP/2, set [net/http.HTTP2Config.SendPingTimeout].
//
// # Resending and redirects
//
// The transport itself resends a request only with a new token. After a reused connection fails,
// net/http normally resends a POST that has an Idempotency-Key or
// X-Idempotency-Key header. The call ledger would miss that attempt, so the
// transport hides these headers from net/http by writing their names in lower
// case. Servers ignore the case, but a custom [Config.Base] must look up the
// lower-case name. In a call without idempotency keys, the transport also keeps net/http from
// resending a GET or a HEAD, by giving it an empty body. Requests that [Config.HasEffect] clears,
// and those known to be unsent, may still be resent.
//
// Over HTTP/2, Go 1.26 also resends a request whose stream the server has reset with
// PROTOCOL_ERROR, although the server may have executed it. So with that version, the default
// Base speaks only HTTP/1.1. If your provider needs HTTP/2, build with Go 1.27. With idempotency
// keys, you can instead set a Base that speaks it.
//
// [Transport.Client] returns redirects instead of following them. Your own
// client follows them unless its CheckRedirect refuses, and each hop then
// counts as a separate request.
//
// # Errors that are formatted with %v
//
// If a request has the context of a handler or of a ledger's call, Semel recognises its error
// by the text too. A permanent error is not recognised, so its message is retried. Neither is
// an error that a [breaker.Breaker.Do] around the client has counted as its own failure.
//
// # Secrets
//
// Errors of this package name only the method and the host. A [net/http.Client] adds the full URL
// to them. Semel removes all but its scheme and host from an error that you return to it.
package httpbreaker
