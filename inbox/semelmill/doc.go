// Package semelmill is a middleware for Watermill's router. It passes each message through a Semel
// consumer, so that the database changes of a Watermill handler take effect only once.
//
// Use this package if you want to keep your Watermill router. Otherwise it is simpler to give your
// consumer one of Semel's own sources.
//
// A [Bridge] connects one handler of the router to one consumer of a semel.Service:
//
//	bridge := semelmill.New(semelmill.Config{})
//	router.AddConsumerHandler("shipping", "orders", subscriber, ship).AddMiddleware(bridge.Middleware)
//
// The consumer's handler must call [Bridge.Handle], and the service must run [Bridge.Run] as one of
// its tasks. docs/guides/watermill.md has the complete code.
//
// # Set up the subscriber
//
// Some default settings of Watermill's subscribers can lose messages, and the middleware cannot
// check those settings. Configure your subscriber as follows:
//
//   - For NATS, add nats.ManualAck to JetStream.SubscribeOptions. Otherwise the client acknowledges
//     every message for which Watermill has stopped waiting.
//   - For RabbitMQ, use [NewAMQPMarshaler], and leave NoRequeueOnNack false.
//   - For Kafka, set a ConsumerGroup, and set Consumer.Offsets.Initial to sarama.OffsetOldest.
//
// # Ids
//
// Semel uses a message's UUID as its id. If the UUID is empty, Semel looks for an id in the
// metadata, following the rules of [handler.Message.ReadHeaders]. If there is no id there either,
// the message becomes a dead letter with the reason bad_id, unless you have set inbox.Config.ID.
//
// The message has no Type, so its fingerprint, with which Semel detects a known id with different
// content, covers only the payload.
//
// # Not guaranteed
//
// Watermill still controls the subscriber. Semel therefore cannot extend a message's lease in the
// broker, stop fetching messages, or report the broker's backlog. It also cannot rewind Kafka's
// offsets after the database has lost commits.
package semelmill
