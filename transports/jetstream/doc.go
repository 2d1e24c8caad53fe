// Package jetstream consumes messages from NATS JetStream, and publishes messages to it.
//
// A [Source] reads from a durable pull consumer, and a [Publisher] sends messages to the subjects
// of a stream. You must create the stream and the JetStream consumer yourself:
//
//	source := jetstream.NewSource(jetstream.SourceConfig{URL: url, Stream: "orders", Consumer: "shipping"})
//	publisher := jetstream.NewPublisher(jetstream.PublisherConfig{URL: url, Subject: "orders.events"})
//
// This package is a separate module. docs/guides/jetstream.md is the guide to read first.
//
// # Connections
//
// Each source and each publisher has its own connection. To configure credentials and TLS, pass the
// options of nats.go. Some defaults differ from those of nats.go:
//
//   - The client reconnects without any limit, and sends a ping every 5 seconds.
//   - It reconnects if a write takes 5 seconds. If you send large messages over a slow link,
//     increase [nats.FlusherTimeout].
//   - It never buffers messages while it is reconnecting.
//
// If your options make the client give up reconnecting, this package replaces it with a new
// connection.
//
// # Leases
//
// The server redelivers an unacknowledged message after the JetStream consumer's AckWait, or after
// one of the times in its BackOff. This period is called the message's lease. The source renews the
// lease each time a third of the shortest of these times has passed, until it acknowledges the
// message or releases it for redelivery.
//
// The server drops a message after MaxDeliver deliveries. Once a message has used more than half of
// them, Semel stores it in the inbox table if that is possible (see [handler.Delivery.NearLimit]).
// The source does not release such a message to the server. Instead, it passes the message to your
// consumer again if the consumer has returned it. It does so even during a pause, and during a
// shutdown until the consumer has made no progress for 3 seconds. If the source has to give up a
// message on its last delivery, it logs an error with the message's sequence number.
//
// If MaxDeliver is set, the source waits for a second during a shutdown before it releases its
// messages. This prevents replicas that are stopping at the same time from using up deliveries by
// receiving each other's messages.
//
// # Wire format
//
// This section describes how a message is represented in NATS, for programs that do not use Semel.
// The format will not change.
//
// The data of the NATS message is the payload. A nil payload arrives as an empty payload.
//
// Each header that [handler.Message.WriteHeaders] produces becomes a NATS header, unless NATS would
// change that header or act on it. The excluded headers include those with binary values, the
// header named Status, and all headers whose names begin with "Nats-". They are sent together in
// the header semel-headers, encoded as a URL query such as "a=1&b=x+y". In that query, a name
// without "=" has a nil value. Headers with the same name keep their order. [handler.Header.Tag] is
// not sent. If the source cannot parse semel-headers, it leaves that header unchanged.
//
// The message's id is in the message-id header. The header Nats-Msg-Id contains "semel-" followed
// by a hash of the subject, the headers and the payload. It does not contain the plain id, because
// a stream drops every message that repeats a Nats-Msg-Id. With the plain id, the stream would lose
// a message that is sent to two subjects, or that reuses an id.
package jetstream
