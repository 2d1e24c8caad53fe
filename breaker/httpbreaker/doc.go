// Package httpbreaker protects the HTTP requests to a dependency with a circuit breaker, timeouts
// and a retry budget.
//
// Create one [Transport] for the dependency, send your requests with its client, and pass each
// response to [Check]. In this example, the dependency is a bank:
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
// If you use a provider's SDK, give the SDK the client from [Transport.SDKClient] instead.
//
// If the provider limits your request rate, set [Config.MaxRate]. If it requires an access token,
// set [Config.Login].
//
// To pause a whole consumer while the bank is unavailable, add the result of [Transport.BreakerFor]
// to the consumer's inbox.Config.Gates.
//
// # Failures
//
// The breaker of a host opens after three failures in a row. These results count as failures:
//
//   - A connection error, a TLS error, or a reset connection.
//   - A response that is still incomplete after [Config.RequestTimeout].
//   - A 429 that does not qualify as a rate limit (see below).
//   - Any 5xx except 501 and 505.
//
// The statuses 401 and 403 are counted separately. Five of them in a row also open the breaker, and
// an operator must then check the credentials. Any other response counts as a success once its body
// has been read or closed. A request that the caller cancels is not counted at all.
//
// Many providers store their first response for an idempotency key, and send it again whenever the
// request is repeated. Semel recognises such a stored reply by the header "Idempotent-Replayed:
// true". The reply concerns only one key, so it does not count as a failure of the host. Some
// providers store a 500 without adding that header. So when the call ledger of package dedup/calls
// repeats a request, a closed breaker does not count a 500 either.
//
// If a failure has a Retry-After header, an open breaker postpones its next half-open probe, which
// is the request that tests whether the host has recovered. The header can contain a number of
// seconds with or without a fraction, a date, or a Unix time in seconds or milliseconds.
//
// # Rate limits
//
// A 429 that asks for a wait of at most [Config.RateLimitWait] is a rate limit, and does not count
// as a failure. The message that sent the request waits for the time in Retry-After, or otherwise
// for about a second. This does not count as an attempt. If your provider reports its rate limit in
// a different way, set [Config.RateLimit].
//
// # Redirects
//
// The client from [Transport.Client] returns a redirect to you instead of following it.
//
// # Secrets
//
// A URL can contain secrets, so the errors of this package include only the request's method and
// host. A [net/http.Client] adds the full URL to those errors. When you return such an error to
// Semel, Semel removes everything from the URL except the scheme and the host.
//
// # Rare cases
//
// The page docs/reference/rate-limits.md explains how requests wait under each limit, when one
// account can delay the others, and which requests net/http may send again by itself.
package httpbreaker
