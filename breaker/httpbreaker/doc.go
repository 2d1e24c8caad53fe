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
// A 429 with a wait of at most [Config.RateLimitWait] is a rate limit, and no failure. Its message waits for the
// time in Retry-After, or for about a second, and uses no attempt. For a provider that reports its limit in
// another way, set [Config.RateLimit].
//
// # Redirects
//
// [Transport.Client] returns redirects instead of following them.
//
// # Secrets
//
// Errors of this package name only the method and the host. A [net/http.Client] adds the full URL
// to them. Semel removes all but its scheme and host from an error that you return to it.
//
// # Rare cases
//
// The page docs/reference/rate-limits.md says how requests wait under each
// limit, when one account delays the others, and which requests net/http may resend.
package httpbreaker
