// Package memory is an in-memory queue for tests, examples and small programs. It behaves like the
// source of a real broker, but needs no broker.
//
// In this example, in is an inbox.Inbox. You can also use the source in a semel.Consumer:
//
//	queue := memory.NewQueue("payments")
//	queue.Publish(ctx, []*handler.Message{{ID: "evt_1", Payload: body}})
//	err := in.Run(ctx, memory.NewSource(queue))
//
// # Guarantees
//
// Several sources on one queue compete for its messages, and sources that are waiting receive
// messages in turn. A message leaves the queue when the consumer acknowledges it. If the consumer
// returns the message instead, or if [Source.Abort] simulates a crash, the message is put back at
// its original position.
//
// A queue is not durable, so messages that have not been acknowledged are lost when the process
// ends. A queue also has no size limit, so a publisher that is faster than the consumers can
// exhaust the memory.
//
// # Order
//
// Messages are delivered in the order in which they were published. While one source is handling a
// message, no other source receives messages with the same key. After a message has been returned,
// its key waits until all deliveries with that key have ended, so that the redeliveries stay in
// order. Messages with other keys, or without a key, may overtake a returned message.
//
// # Concurrency
//
// All types are safe for concurrent use. A message is copied when it is published, and again for
// every delivery, so no two callers ever share its memory.
package memory
