// Package webhook receives and sends signed HTTP callbacks. A [Handler]
// verifies the raw request, stores it in the inbox, and responds. A [Publisher]
// signs and posts events.
//
//	in, err := inbox.New(pool, "billing", h, inbox.Config{})
//	...
//	hook, err := webhook.NewHandler(in, webhook.Stripe(secret), webhook.Config{})
//	...
//	http.Handle("POST /webhooks/stripe", hook)
//
// A [Preset], such as [Stripe], describes one provider's signature and message format.
//
// Providers send duplicates, send out of order, and time out after seconds. The
// handler therefore responds as soon as the message is stored, usually within
// milliseconds. A worker (inbox.Inbox.Work or inbox.Inbox.Run) then handles the
// message once, however often it was sent. To handle it while the provider
// waits, set [Config.Accept].
//
// # Order of checks
//
// Cheap checks that need no trust come first:
//
//  1. A read deadline is set, so that a slow sender cannot hold resources, even
//     after a rejection.
//  2. Method, content encoding, content type, declared length. A compressed body is
//     rejected, because providers do not specify which form they sign.
//  3. The body, up to [Config.MaxBody].
//  4. The signature, compared in constant time. An unauthenticated body is not
//     parsed, with the exceptions below.
//  5. The signed time, in both directions. This follows the signature check, so
//     that only authenticated senders learn about clock skew.
//  6. Id, type and key, as the preset defines them. A verified body that cannot
//     be parsed continues without an id.
//  7. [Config.RequireLive], [Config.StripeSandbox] and [Config.Types], for each event.
//  8. Storing, until [Config.Timeout], even if the provider disconnects.
//
// [Adyen] signs single fields, so its body is parsed before it is verified, up to
// 1,000 items. [MollieClassic] has no signature, and parses the query for its token.
// With [Custom], the function Verify decides what is parsed.
//
// # Several events in one request
//
// A request of [GoCardless], [Adyen] or [Custom] can hold several events. Each
// becomes a message of its own. An inbox stores them in one transaction, with the
// exceptions that inbox.Inbox.StoreAll lists. [Config.Accept] receives them one by
// one, in order. The response has status 200 only if all are settled. After a
// 503, the events that were already stored are duplicates.
//
// An event without an id becomes a dead letter, and the others still run. If the inbox has
// inbox.Strict or inbox.ViaInbox ordering, that dead letter blocks the later events of its key. A dead letter
// needs a transaction of its own.
// Keep the inbox's MaxStoredPerKey above the number of events in a request, or that request may
// never fit.
//
// # Missed webhooks
//
// If the provider has given up during downtime, fetch its events from its API, and pass each to
// [Handler.AcceptFetched].
//
// # Responses
//
//	200  filtered out, or settled with any outcome; that includes a dead letter
//	     and a mismatch, because a resend would not help them
//	400  the body could not be read
//	401  signature missing, malformed, wrong or outside the tolerance; not stored
//	405  the method is not POST
//	408  the body arrived too slowly
//	413  the body is too large, or has too many items for [Adyen]
//	415  unsupported content type or encoding
//	503  storing failed or timed out, or verification was unavailable; the
//	     provider must resend (Retry-After)
//
// Storing fails if the database or its synchronous standby is unavailable or slow, or if the inbox
// is full.
//
// The handler never responds with a redirect or 410. Register exactly the path
// that the provider uses. A mux that adds a slash responds with a redirect,
// which providers count as a failure.
//
// A message with a missing or invalid id becomes a dead letter with reason
// bad_id, and the provider gets status 200. A resend would have the same
// defect, and providers disable endpoints that keep failing. If a JSON body is truncated, or nested
// in more than 10,000 levels, its id cannot be read. The dead letter then has the parser's error.
//
// # The message
//
// The id is the endpoint's name, a colon and the provider's id, so ids of two
// accounts cannot collide. The preset supplies type, key, version and time.
// Payload holds the body, or one event's part of it, byte for byte. Headers holds the provider's own
// headers, traceparent, tracestate, user-agent, x-request-id and
// [Config.Headers]. It never holds a signature, cookie or authorization header,
// or the token of [MollieClassic].
// Origin.Time is the signed time.
//
// A time in the body may be RFC 3339, a common variant of it, or a Unix time. The
// digits of a Unix time give its unit: 10 for seconds, 13, 16 or 19 for smaller units.
// A time without a zone is UTC. Any other form leaves the time empty.
//
// If the preset finds no id in a structured CloudEvent, the event is read as in binary
// mode, and Payload holds its data. See [HMACConfig.CloudEvents]. Its source, subject,
// dataschema and extensions become headers with the same names as on Kafka, such as
// ce_subject. A request's ce-* headers are unsigned: list them in [Config.Headers] to keep them.
//
// # Limits
//
// Trust only the data that a preset documents as signed. If a provider signs no
// time ([GitHub]), an attacker can replay a captured body at any time. If the
// id is unsigned too, the replay can carry a new id. An unchanged request that
// is replayed within the tolerance is a duplicate.
//
// The handler bounds the memory of all bodies together (see [Config.MaxBody]), but
// not the number of requests. So put a limiter in front of a public
// endpoint. Also set ReadHeaderTimeout on the [net/http.Server], because only
// the server can bound the time for headers.
//
// # Sending
//
//	publisher, err := webhook.NewPublisher("https://shop.example.com/hook", secret, webhook.PublisherConfig{})
//	...
//	relay, err := outbox.NewRelay(pool, publisher, outbox.RelayConfig{})
//
// Each event is one POST with the unchanged payload and its content type. The
// default type is application/json for valid JSON, and application/octet-stream
// otherwise. Fields are sent under the header names that all transports use,
// such as message-id and message-type. The request has an Idempotency-Key and a
// Standard Webhooks signature. Its webhook-id is the event id, which is the
// same in every attempt. The response determines the result:
//
//	2xx                      confirmed, even if the body never ends
//	408, 409, 425, 429, 5xx  failed; Retry-After is honoured, up to one hour
//	403, 413, 423            the same, if they have Retry-After; such a 403 counts as a 429
//	404, 405, 421            failed: the route may be missing during a deploy
//	3xx                      permanent: redirects are not followed, nothing goes to the other host
//	401, any other 403       permanent; from the fifth in a row, the endpoint is unavailable (see below)
//	any other 4xx            permanent
//	no connection            the endpoint is unavailable
//	timeout or disconnect    failed
//
// If a breaker in [PublisherConfig.Transport] holds a request back, the event waits, which does not count as
// an attempt.
//
// Package httpbreaker lists the forms of Retry-After, and the headers of a quota that can replace it.
//
// Some failures may come from either the event or the endpoint: 429, 5xx
// (except 501 and 505), a missing route, and no response. While other events
// get responses, such a failure counts against the event. An event that crashes
// the endpoint thus blocks only its aggregate and reaches an operator.
//
// After three different events fail in a row, the endpoint counts as
// unavailable and failures do not count as attempts. A Retry-After then pauses all
// sending, for up to five minutes. A relay next tries events of other
// aggregates. If the endpoint confirms one, the events that keep failing use up their
// attempts and end in quarantine. Their Retry-After then delays only themselves.
//
// If the receiver rejects every event with 401 or 403, as after a change of its secret, only the first
// four of those events go to quarantine. After five rejections in a row, the publisher logs the problem
// and sends one probe request every 30 seconds. The other events wait.
// A 403 may concern only one account, so a relay first tries each other aggregate once.
//
// The publisher never resends a request; retries are up to the caller of
// Publish. Any 2xx response confirms the event, even a login page or a proxy's
// page. Use https, so that an intermediary cannot respond.
//
// HTTP header values are printable ASCII. As in CloudEvents, the publisher
// percent-encodes all other bytes, and also space, quote and percent sign. It
// sends traceparent, tracestate and baggage unchanged, or omits them if they
// would need encoding. In webhook-id it also encodes the dot, which separates
// the signed parts. A nil header value arrives as empty, and names lose their
// case. Headers with invalid names are omitted, as are connection, signature
// and credential headers (authorization, cookie).
//
// # Testing
//
// [Preset.Sign] signs a request as the provider would.
//
// # How the presets were checked
//
// No preset has seen a provider's sandbox, or a real request. The tests use made-up requests, which
// follow the providers' documentation. These SDKs confirm their signatures:
//
//   - The provider's Go SDK: Razorpay and Stripe.
//   - The provider's Python SDK: Adyen (both presets), Braintree, GoCardless, Mollie next-gen,
//     Paddle and Square.
//   - An older Python SDK, without the certificate's chain: PayPal.
//   - No SDK: Checkout.com, Mollie classic and Shopify.
//
// The providers' documents leave some questions open. Check these in your sandbox, and any open
// point in your preset's docstring:
//
//   - How large can a request be? Only GitHub states that. Above [Config.MaxBody], a request gets
//     413 and is logged.
//   - For how long can an operator resend an event? GoCardless, Mollie next-gen, PayPal and Square
//     do not say. Their presets assume 90 days, the longest time that others state. After the
//     retention, a resend runs again.
//   - Is a resent webhook identical? That is open for Checkout.com, GoCardless, Mollie next-gen, PayPal,
//     Razorpay and Square. One that differs becomes a mismatch dead letter.
//   - Does a retry of Braintree keep its timestamp? If not, the example of [Custom] takes it for a
//     new notification.
package webhook
