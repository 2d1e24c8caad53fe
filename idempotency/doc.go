// Package idempotency is for your own HTTP API: it responds to a repeated request with its first
// response. For a provider's webhooks, use package transports/webhook.
//
// A client that gets no response cannot know whether its request took effect. So it repeats
// the request with the same header Idempotency-Key. The handler's writes, its events and its
// response commit in one transaction, so the repeat finds either all of them or none.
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
// A repeat gets the stored status, headers and body, and the header "Idempotent-Replayed: true".
// These responses do not come from the handler. They have the type application/problem+json:
//
//	400  the key is missing or invalid, or the body is incomplete
//	408  the body did not arrive within Config.Timeout
//	409  a request with this key is in progress
//	413  the body is larger than Config.MaxBody
//	422  the key was used with another method, path, query or body; see Config.Fingerprint
//	500  the handler or Config.Scope failed, or the stored response is unreadable
//	503  the database is unavailable, the time is up, or Config.MaxBuffered is reached; the outcome may be unknown
//
// After 408, 409, 500, 503 or no response, a client repeats the request with the same key. This 409
// has the Retry-After header, which tells it from a 409 that the handler has stored.
//
// A key has 1 to 255 printable ASCII characters. It may be bare, or quoted as in the IETF's
// draft of the header. Both forms are the same key.
//
// # Not guaranteed
//
//   - Only writes through the handler's transaction happen once. A call to another service
//     may be repeated: write an event, and let its consumer make the call.
//   - After [Config.Retention], a repeat is a new request.
//   - A failover without a synchronous standby may lose a commit whose response was sent.
//     The effect and the key are lost together. With such a standby, no response is sent
//     before the standby has it.
//
// Semel raises no alarm for such a loss. While a synchronous standby is unavailable, clients get
// 503 or 409.
//
// # Resources
//
// Responses are stored in the table responses. A request holds one connection while its handler
// runs. Its body and its unsent response are in memory, and count towards [Config.MaxBuffered].
// PgBouncer's transaction mode works.
package idempotency
