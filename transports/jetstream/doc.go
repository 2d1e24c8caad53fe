// Package jetstream consumes from and publishes to NATS JetStream.
//
// A [Source] reads a durable pull consumer, and a [Publisher] sends to the subjects of streams. Neither creates them:
//
//	source := jetstream.NewSource(jetstream.SourceConfig{URL: url, Stream: "orders", Consumer: "shipping"})
//	publisher := jetstream.NewPublisher(jetstream.PublisherConfig{URL: url, Subject: "orders.events"})
//
// # Connections
//
// Each source and publisher owns a connection. Pass the options of nats.go for credentials and TLS.
// Some defaults differ from those of nats.go: the client reconnects without limit, pings every 5 seconds, and
// reconnects if a write takes 5 seconds. For large messages on a slow link, raise [nats.FlusherTimeout].
// It never buffers messages while it reconnects. If it gives up, as your options may tell it to, a new
// connection replaces it.
//
// # Leases
//
// The server redelivers a message after the consumer's AckWait, or after a time from its BackOff. The source
// renews that lease after each third of the shortest such time, until it acknowledges or releases the message.
//
// The server drops a message after MaxDeliver deliveries. Once a message has used more than half of them, the
// inbox stores it if it can: see [handler.Delivery.NearLimit]. The source does not release such a message. It offers
// it again after a return, during a pause, and during a shutdown until the sink has made no progress for 3 seconds.
// If it must give up a last delivery, it logs an error with the message's sequence number.
//
// With a MaxDeliver, a shutdown waits a second before it releases messages, so that replicas that stop together
// do not take them from each other.
//
// # Wire format
//
// This format will not change. The data of a NATS message is the payload. A nil payload arrives as an empty one.
// Each header of [handler.Message.WriteHeaders] becomes a NATS header, unless NATS would change it or act on it.
//
// The semel-headers header holds those others, as a URL query such as "a=1&b=x+y". They include binary values,
// the name Status, and all names that begin with "Nats-". A name without "=" has a nil value. Headers of one name
// keep their order. [handler.Header.Tag] is not sent. The source leaves an unreadable semel-headers as it is.
//
// The message's id is in the message-id header. Nats-Msg-Id has "semel-" and a hash of subject, headers and
// payload. A stream drops every repeat of that header, so the plain id would lose a message that goes to two
// subjects, or that reuses an id.
package jetstream
