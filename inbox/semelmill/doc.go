// Package semelmill is for a service that keeps its Watermill router. Other services give their
// consumer a source. The package's middleware passes each message through an inbox, so that the
// writes of a Watermill handler take effect once.
//
// A [Bridge] joins one handler of the router with one consumer of a semel.Service:
//
//	bridge := semelmill.New(semelmill.Config{})
//	router.AddConsumerHandler("shipping", "orders", subscriber, ship).AddMiddleware(bridge.Middleware)
//
// The consumer's handler calls [Bridge.Handle], and [Bridge.Run] is a task of the service.
// docs/guides/watermill.md has the complete code.
//
// # Set up the subscriber
//
// The middleware cannot see a subscriber's settings, and some defaults lose messages:
//
//   - NATS needs nats.ManualAck in JetStream.SubscribeOptions. Otherwise the client acknowledges
//     each message for which Watermill stops waiting.
//   - RabbitMQ needs [NewAMQPMarshaler], and NoRequeueOnNack must be false.
//   - Kafka needs a ConsumerGroup, and sarama.OffsetOldest in Consumer.Offsets.Initial.
//
// # Ids
//
// A message's id is its UUID. Without one, the id comes from the metadata, by the rules of
// [handler.Message.ReadHeaders]. Without either, the message becomes a bad_id dead letter, unless the
// inbox has a Config.ID. The fingerprint covers only the payload: the message has no Type.
//
// # Not guaranteed
//
// The subscriber stays Watermill's. So Semel cannot renew a lease or stop fetching, reports no backlog,
// and does not rewind Kafka's offsets after the database has lost commits.
package semelmill
