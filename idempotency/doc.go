// Package idempotency adds idempotency keys to your own HTTP API, so that a repeated request
// receives the response of the first request instead of taking effect again. To receive a
// provider's webhooks, use package transports/webhook instead.
//
// Suppose that a client sends an order, and receives no response. The client cannot know whether
// the order was created, so it repeats the request with the same Idempotency-Key header. Your
// handler's changes, its events and its response are all committed in one transaction. So either
// the repeat finds the stored response, or nothing has happened and the handler can safely run.
//
//	keys, err := idempotency.New(pool, "shop", idempotency.Config{Scope: accountOf})
//	if err != nil {
//		return err
//	}
//	mux.Handle("POST /orders", keys.Handler(createOrder))
//	return service.Run(ctx, keys.Run)
//
// # Responses
//
// A repeated request receives the stored status, headers and body, together with the header
// "Idempotent-Replayed: true".
//
// The following responses come from this package, and not from your handler. They have the content
// type application/problem+json:
//
//	400  The key is missing or invalid, or the body is incomplete.
//	408  The body did not arrive within Config.Timeout.
//	409  Another request with this key is in progress.
//	413  The body is larger than Config.MaxBody.
//	422  The key was used with another method, path, query or body. See Config.Fingerprint.
//	500  The handler or Config.Scope failed, or the stored response cannot be read.
//	503  The database is unavailable, the request timed out, or Config.MaxBuffered
//	     was reached. The outcome of the request may be unknown.
//
// After a 408, 409, 500 or 503, or if there is no response, the client should repeat the request
// with the same key. The 409 of this package has a Retry-After header, which distinguishes it from
// a stored 409 that your handler has returned.
//
// A key has 1 to 255 printable ASCII characters. It can be sent without quotes, or in quotes as in
// the IETF's draft for the header. Both forms are treated as the same key.
//
// # Not guaranteed
//
//   - Only the changes that you make through the handler's transaction happen exactly once. A
//     request to another service may be repeated. So write an event instead, and let the event's
//     consumer send the request.
//   - After [Config.Retention] has passed, a repeat is treated as a new request.
//   - A failover without a synchronous standby can lose a commit whose response has already been
//     sent. The changes and the key are then lost together, and Semel does not report such a loss.
//
// With a synchronous standby, no response is sent until the standby has the commit. While that
// standby is unavailable, clients receive 503 or 409.
//
// # Resources
//
// Responses are stored in the table named responses. Each request occupies one database connection
// while its handler runs. The request's body, and its response until it has been sent, are kept in
// memory, and count towards [Config.MaxBuffered]. This package works with PgBouncer in transaction
// mode.
package idempotency
