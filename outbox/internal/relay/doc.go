// Package relay reads the outbox and publishes its events. Start with path.go, which
// shows an event's way from pending to published.
//
// # Terms
//
//   - An aggregate is the entity whose events keep their order, such as one order. A type is an
//     aggregate type, such as "orders". The code calls it kind, because type is a keyword.
//   - A seq is the number that an event gets from the outbox's sequence.
//   - A run is the relay's work on one server, with one table and one sequence. If any of them is
//     replaced, a new run starts with an empty state.
//   - A lease gives one relay the events of four shards. A grant is one period of owning a lease,
//     and a span is a range of adjacent leases. See package lease.
//   - A failed event blocks its aggregate: the later events wait. The failed event is the head of
//     that block. See package blocked.
//   - An event spends an attempt when its row records a failure. A suspect is a head whose last
//     failure spent none, because an outage may be the cause. See package blame.
//   - A cursor is a position from which the reader continues. A detached type has fallen behind,
//     and has its own cursor. The horizon is the highest seq that is safe to read. See package
//     position.
//   - The log is PostgreSQL's write-ahead log, which an optional engine reads.
//
// # Components
//
// A run has four components. Each has its own goroutines and its own private state.
//
//	keeper    acquires, renews and releases leases     keeper.go
//	reader    finds the events to publish              reader.go
//	sender    publishes them and judges failures       sender.go, failure.go, outage.go
//	recorder  writes the results to the table          recorder.go, published.go, refused.go
//
// A failed event blocks its aggregate in failure.go. The block ends in step 6 of path.go, or in
// reload.go after an operator's decision.
//
// A run ends in binding.go if the outbox has another destination, and the keeper warns of less certain
// differences in peers.go. The sender keeps dead letters away from the consumers of ordinary events in letters.go.
//
// All components reach the primary through database.go, which also detects a failover.
//
// The reader's subjects have a file each:
//
//	plan.go          choosing the work of one poll
//	retries.go       loading failed events again
//	stoppedtypes.go  stopping a type that has too many blocked aggregates
//	bypass.go        reading past the backlog of a few aggregates
//	rangelimit.go    reading in short ranges while dead rows make reads slow
//	cursor.go        reading the table from a position
//	pace.go          choosing the size and the time of the next read
//	reload.go        reading the blocked aggregates
//	logreader.go     switching between the log and the table
//	announced.go     reading the events that the log has announced
//	idle.go          checking an idle outbox in one round trip
//	hint.go          waking up on the writes of this process
//	listen.go        waking up on notifications
//	listenconn.go    sharing one LISTEN connection among the relays of a pool
//	table.go         noticing that the table or its sequence was replaced
//	fetch.go         running the statements that return events
//
// # Shared state
//
// The components share one [state]. Its parts do no I/O, and never call a component:
//
//	lease.Table        the shards that this relay owns
//	position.Position  where the reader continues
//	blocked.Set        the aggregates that wait behind a failed event
//	memory             the events that were read and are not finished
//	streams            a queue for each aggregate type, with its blame.Judge
//
// Results pass from the sender to the recorder through a [resultQueue].
package relay
