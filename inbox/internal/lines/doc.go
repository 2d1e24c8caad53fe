// Package lines has all rules for the messages that wait for a breaker or a rate limit (ADR 32). The stored
// messages, or rows, that wait for one breaker form its line. In a turn, some rows of a line may run: to test
// the dependency, or because it accepts calls again.
//
// A [Tracker] serves a consumer, [Turns] its poller, a [Backpressure] one source, and a [Member] one message:
//
//  1. The policy plans a message's place in a line, an attempt stores it there, and [Member.NoteOutcome] notes that.
//  2. Before each poll, [Turns.Take] leases the rows whose turn is due. They run as all stored messages do.
//  3. While a line drains, [Member.WaitsInMemory] lets new deliveries of its keys wait in memory instead of
//     joining it, so that it becomes empty.
//
// The table has the messages. This package has only this process's view of them, because breakers and rate
// limits belong to a process. A lost or wrong view costs time, but no message and no order: each claim looks
// for an earlier message of its key in a line.
package lines
