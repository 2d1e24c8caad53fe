// Package memory is an in-memory queue for tests, examples and small programs.
// It implements the full source contract without a broker.
//
//	queue := memory.NewQueue("payments")
//	queue.Publish(ctx, []*handler.Message{{ID: "evt_1", Payload: body}})
//	err := in.Run(ctx, memory.NewSource(queue))
//
// # Guarantees
//
// Sources on one queue compete for its messages, and waiting sources take
// turns. A message leaves the queue when it is settled, that is, when the consumer
// acknowledges it. If the consumer returns it instead, or [Source.Abort] simulates
// a crash, it is requeued at its original position.
//
// A queue is not durable: unsettled messages are lost when the process ends. It
// is also unbounded: a publisher that is faster than the consumers can exhaust
// memory.
//
// # Order
//
// Messages are delivered in publish order. While a message is in flight, no
// other source receives messages with its key. After a return, the key waits
// until all its deliveries have ended, so redeliveries stay in order. Messages
// with other keys, or without a key, may overtake a returned message.
//
// # Concurrency
//
// All types are safe for concurrent use. Messages are copied on publish and for
// every delivery, so they are never shared.
package memory
