// Package relay reads the outbox and publishes its events. Start with path.go, which
// shows an event's way from pending to published.
//
// # Workers
//
// A run has four workers. Each has its own goroutines and its own private state.
//
//	keeper    acquires, renews and releases leases     keeper.go
//	reader    finds the events to publish              reader.go
//	sender    publishes them and judges failures       sender.go, failure.go, outage.go
//	recorder  writes the results to the table          recorder.go, published.go, refused.go
//
// A failed event blocks its aggregate in failure.go. The block ends in step 6 of path.go,
// or in reload.go after an operator's decision.
//
// The keeper and the sender warn of wrong destinations in destination.go.
//
// All workers reach the primary through database.go, which also handles its replacement.
//
// The reader's subjects have a file each:
//
//	plan.go       what one poll reads
//	retries.go    which failed events it loads again
//	stoppedtypes.go      the types that have too many blocked aggregates
//	bypass.go     passing the backlog of a few aggregates
//	rangelimit.go      reading in ranges under a held snapshot
//	cursor.go     reading the table from a position
//	pace.go       how much and how often to read
//	reload.go     reading the blocked aggregates
//	follow.go     when to follow PostgreSQL's log instead of polling
//	announced.go  reading the events that the log has announced
//	idle.go       the one statement that replaces a poll at rest
//	hint.go       waking up on the writes of this process
//	listen.go     waking up on notifications
//	listenconn.go the connection on which all relays of a pool listen
//	table.go      noticing that the table or its sequence was replaced
//	fetch.go      the statements that return events
//
// # Shared state
//
// The workers meet in [state]. Its parts do no I/O and know nothing of the workers:
//
//	lease.Table        the shards that this relay owns
//	position.Position  where the reader continues
//	blocked.Set        the aggregates that wait behind a failed event
//	memory             the events that were read and are not finished
//	streams            a queue for each aggregate type, with its blame.Judge
//
// Results pass from the sender to the recorder through a [resultQueue].
package relay
