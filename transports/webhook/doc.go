// Package webhook receives and sends signed webhooks.
//
// A [Handler] receives webhooks. It verifies the signature of each request, stores the webhook in a
// consumer's inbox table, and responds to the provider. A [Publisher] signs events, and posts them
// to another service. This example receives webhooks from Stripe:
//
//	in, err := inbox.New(pool, "billing", h, inbox.Config{})
//	...
//	hook, err := webhook.NewHandler(in, webhook.Stripe(secret), webhook.Config{})
//	...
//	http.Handle("POST /webhooks/stripe", hook)
//
// A [Preset], such as [Stripe], describes the signature and the message format of one provider.
//
// Providers send webhooks more than once and out of order, and wait only a few seconds for a
// response. The Handler therefore responds as soon as the message is stored, which usually takes
// milliseconds. The consumer then processes the message once, however often it was sent. For that,
// the consumer must be running, in a semel.Service or through inbox.Inbox.Work or inbox.Inbox.Run.
// If you want to process the message while the provider is waiting, set [Config.Accept].
//
// # Order of checks
//
// The Handler takes the following steps for each request. It begins with the checks that are cheap
// and do not require trusting the sender:
//
//  1. It sets a read deadline, so that a slow sender cannot tie up resources, even after its
//     request has been rejected.
//  2. It checks the method, the content encoding, the content type and the declared length. It
//     rejects a compressed body, because providers do not specify whether they sign the compressed
//     or the uncompressed form.
//  3. It reads the body, up to [Config.MaxBody].
//  4. It verifies the signature, with a constant-time comparison. Apart from the exceptions below,
//     the body is not parsed before this step.
//  5. It checks that the signed time is neither too old nor too far in the future. This comes after
//     the signature, so that only authenticated senders learn about differences between the clocks.
//  6. It reads the id, the type and the key, as the preset defines them. If a verified body cannot
//     be parsed, the message continues without an id.
//  7. It filters each event according to [Config.RequireLive], [Config.StripeSandbox] and
//     [Config.Types].
//  8. It stores the message. This continues until [Config.Timeout], even if the provider
//     disconnects.
//
// There are three exceptions to the fourth step. [Adyen] signs individual fields, so its body, with
// up to 1,000 items, is parsed before it is verified. [MollieClassic] has no signature, and parses
// the URL's query to find its token. With [Custom], your function Verify decides what is parsed.
//
// # Several events in one request
//
// A request from [GoCardless], [Adyen] or a [Custom] provider can contain several events, and each
// event becomes a separate message. The inbox stores them in one transaction, apart from the
// exceptions that inbox.Inbox.StoreAll lists. If you have set [Config.Accept], it receives the
// messages one at a time, in order. The response has the status 200 only if every message has been
// stored or has another committed outcome. If the provider resends the request after a 503, the
// events that were already stored are skipped as duplicates.
//
// An event without an id becomes a dead letter, which is written in a separate transaction. The
// other events are still processed. However, if the consumer uses inbox.Strict or inbox.ViaInbox
// ordering, that dead letter blocks the later events with the same key.
//
// Keep inbox.Config.MaxStoredPerKey above the number of events in one request. Otherwise such a
// request may never fit into the inbox.
//
// # Missed webhooks
//
// If your service was down for so long that the provider has stopped retrying, fetch the missed
// events from the provider's API, and pass each one to [Handler.AcceptFetched].
//
// # Responses
//
// The Handler responds with one of these statuses:
//
//	200  The message was stored, handled or filtered out. This includes a duplicate,
//	     a dead letter and a mismatch, because resending them would not help.
//	400  The body could not be read.
//	401  The signature is missing, malformed or wrong, or its time is outside the
//	     tolerance. Nothing was stored.
//	405  The method is not POST.
//	408  The body arrived too slowly.
//	413  The body is too large, or has too many items for Adyen.
//	415  The content type or the encoding is not supported.
//	503  Storing failed or timed out, or the signature could not be verified at the
//	     moment. The provider must resend the webhook. The response has Retry-After.
//
// Storing fails if the database or its synchronous standby is unavailable or slow, or if the inbox
// is full.
//
// The Handler never responds with a redirect or with 410. Register it under exactly the path that
// the provider uses. A router that adds a trailing slash responds with a redirect, which providers
// count as a failure.
//
// If the id of a message is missing or invalid, the message becomes a dead letter with the reason
// bad_id, and the provider receives the status 200. An error status would not help, because the
// resent webhook would have the same defect, and providers disable endpoints that keep failing. The
// id also cannot be read if a JSON body is truncated, or is nested more than 10,000 levels deep.
// The dead letter then contains the parser's error.
//
// # The message
//
// Your handler receives a message with these fields:
//
//   - The id consists of the endpoint's name, a colon and the provider's id, so the ids of two
//     accounts cannot collide.
//   - The type, the key, the version and the time come from the preset.
//   - Payload is the request's body, byte for byte. If the request has several events, it is the
//     part of the body for one event.
//   - Headers contains the provider's own headers, traceparent, tracestate, user-agent,
//     x-request-id, and the headers that you list in [Config.Headers]. It never contains a
//     signature, a cookie, an authorization header, or the token of [MollieClassic].
//   - Origin.Time is the signed time.
//
// A time in the body can be in RFC 3339 format or a common variant of it, or it can be a Unix time.
// The number of digits determines the unit of a Unix time: 10 digits mean seconds, and 13, 16 or 19
// digits mean the smaller units. A time without a zone is in UTC. If the time has any other form,
// the message's time is empty.
//
// If the body is a CloudEvent in structured mode, and the preset finds no id in it, the event is
// read as it would be in binary mode. Payload then contains only the event's data. See
// [HMACConfig.CloudEvents]. The event's source, subject, dataschema and extensions become headers
// with the same names as on Kafka, such as ce_subject. The ce-* headers of a request are not
// signed, so they are kept only if you list them in [Config.Headers].
//
// # Limits
//
// Trust only the data that the preset's documentation describes as signed. If someone captures a
// request and sends it again unchanged within the time tolerance, Semel skips it as a duplicate.
// But if a provider does not sign a time, as with [GitHub], an attacker can send a captured body
// again at any time. If the id is not signed either, the attacker can also give the request a new
// id.
//
// The Handler limits the total memory for request bodies (see [Config.MaxBody]), but not the number
// of requests. So put a rate limiter in front of a public endpoint. Also set ReadHeaderTimeout on
// your [net/http.Server], because only the server can limit the time for reading headers.
//
// # Sending
//
// To send the events of your outbox as webhooks, give a [Publisher] to a relay:
//
//	publisher, err := webhook.NewPublisher("https://shop.example.com/hook", secret, webhook.PublisherConfig{})
//	...
//	relay, err := outbox.NewRelay(pool, publisher, outbox.RelayConfig{})
//
// Each event is sent as one POST request, with its unchanged payload and its content type. If the
// event has no content type, the publisher uses application/json for valid JSON, and
// application/octet-stream otherwise. The event's other fields are sent in the same headers as with
// all transports, such as message-id and message-type. The request also has an Idempotency-Key
// header, and a signature that follows the Standard Webhooks specification. Its webhook-id is the
// event's id, which is the same in every attempt.
//
// The response determines the result. The relay retries an event that has "failed". After a
// "permanent" failure, it puts the event into quarantine, where the event waits for an operator:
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
// If a circuit breaker in [PublisherConfig.Transport] blocks a request, the event waits, which does
// not count as an attempt. The documentation of package httpbreaker lists the accepted forms of
// Retry-After, and docs/reference/rate-limits.md lists the quota headers that can replace it.
//
// The publisher itself never resends a request. Retries are up to the caller of Publish, which is
// usually the relay. Any 2xx response confirms the event, even if it is a login page or comes from
// a proxy. So use https, which prevents an intermediary from responding.
//
// # A failing endpoint
//
// Some failures can be caused either by one event or by the endpoint as a whole: a 429, a 5xx other
// than 501 and 505, a missing route, and a missing response. As long as other events receive
// responses, such a failure counts as an attempt of the event. An event that crashes the endpoint
// therefore blocks only its own aggregate, and eventually reaches an operator.
//
// After three different events have failed in a row, the endpoint is considered unavailable, and
// failures no longer count as attempts. A Retry-After header then pauses all sending, for up to
// five minutes. Next, the relay tries events of other aggregates. If the endpoint confirms one of
// those, the events that keep failing use up their attempts, and end in quarantine. Their
// Retry-After headers then delay only those events.
//
// The receiver may also reject every event with 401 or 403, for example after its secret has
// changed. Only the first four of those events go into quarantine. After five rejections in a row,
// the publisher logs the problem, and sends one test request every 30 seconds while the other
// events wait. A 403 may apply to only one account, so the relay first tries each other aggregate
// once.
//
// # Headers of sent requests
//
// HTTP header values must be printable ASCII. As in CloudEvents, the publisher percent-encodes all
// other bytes, and also the space, the quote and the percent sign. These special rules apply:
//
//   - The headers traceparent, tracestate and baggage are sent unchanged, or are omitted if they
//     would need encoding.
//   - In webhook-id, the dot is encoded too, because it separates the signed parts.
//   - A nil header value arrives as an empty value, and header names do not keep their case.
//   - Headers with invalid names are omitted. So are connection headers, signature headers, and the
//     credential headers authorization and cookie.
//
// # Testing
//
// To test your endpoint, use [Preset.Sign], which signs a request as the provider would.
//
// # How the presets were checked
//
// No preset has been tested with a provider's sandbox or with a real request. The tests use
// requests that we have constructed from the providers' documentation. We have compared their
// signatures with the following SDKs:
//
//   - Razorpay and Stripe were checked with the provider's Go SDK.
//   - Adyen (both presets), Braintree, GoCardless, Mollie next-gen, Paddle and Square were checked
//     with the provider's Python SDK.
//   - PayPal was checked with an older Python SDK, without the certificate chain.
//   - Checkout.com, Mollie classic and Shopify were not checked with any SDK.
//
// The providers' documentation leaves some questions open. Check the following in your sandbox,
// together with any open question in the documentation of your preset:
//
//   - How large can a request be? Only GitHub documents a limit. A request that is larger than
//     [Config.MaxBody] receives the status 413, and is logged.
//   - For how long can an operator resend an event? GoCardless, Mollie next-gen, PayPal and Square
//     do not document that. Their presets assume 90 days, which is the longest time that other
//     providers state. If an event is resent after the consumer's retention has passed, it is
//     processed again.
//   - Is a resent webhook identical to the original? This is unknown for Checkout.com, GoCardless,
//     Mollie next-gen, PayPal, Razorpay and Square. A resent webhook that differs becomes a dead
//     letter with the reason mismatch.
//   - Does Braintree keep the timestamp when it retries? If it does not, the example of [Custom]
//     treats the retry as a new notification.
package webhook
