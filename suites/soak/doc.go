// Command soak runs a consumer for a long time under load and disturbances. It
// fails if a message was lost, doubled or reordered, or if the process grew.
//
//	make soak
//	make soak SOAK_FOR=3m
//	go run ./suites/soak -for 10s -rate 100 -mutant leak
//	go run ./suites/soak -for 1m -disturb freeze,cut
//
// The consumer is a child process, so that memory, threads and descriptors are
// measured in isolation. It has one Run on Kafka and one on RabbitMQ, each with
// its own schema, consumer and topic or queue. The parent produces, disturbs,
// and samples the child.
//
// # Load
//
// Each message is a function of its number, so the parent stores none. One in
// ten is sent again: immediately, soon after, or up to 20,000 messages later.
// Neighbours may be swapped. A third belongs to four hot keys. Some fail once,
// and some are slow. One in 5,000 is poison, or more in a short run.
//
// # Counters
//
// An effect is a row without a unique key on the message. Lost counts valid
// messages without an effect, and poison missing from the dead letters. Doubled
// counts surplus effects, including any effect of poison. Reordered counts
// effects that follow the effect of a later message with the same key.
//
// # Resource growth
//
// The median of the last tenth of the samples is compared with that of the
// second tenth; the first tenth is for warming up. Growth of at most 10 %, or
// below the floor of the resource (see [resources]), is flat.
//
// The output ends with machine-readable SOAK lines for each broker, each
// resource, and the total. The exit status is 0 on success, 1 on failure, and 2
// for bad usage.
package main
