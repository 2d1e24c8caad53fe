// Package backlogs decides when the messages that wait for a breaker or a rate limit run again (ADR 32).
//
// A backlog is the queue of stored messages, or rows, that wait for one breaker. The backlog is paused while
// its breaker backs off. After that, the poller fetches from it: a fetch is one query that leases some of its rows.
// While the breaker is open, a fetch takes a single row as a trial, which tests the dependency.
//
// There is one [Tracker] for each consumer, one [Fetcher] for its poller, one [Backpressure] for each
// source, and one [Member] for each message. They work together like this:
//
//  1. The policy plans a message's place in a backlog, an attempt stores it there, and [Member.NoteOutcome]
//     tells the tracker.
//  2. Before each poll, [Fetcher.Take] leases rows of the backlogs whose fetch is due. They run like any other
//     stored message.
//  3. While a backlog drains, [Member.WaitsInMemory] keeps new deliveries of its keys out of it, so that it
//     can become empty.
//
// The messages are in the table. This package holds only one process's view of them, because breakers and
// rate limits belong to a process. A lost or wrong view causes delay, but cannot lose or reorder a
// message: each claim checks the table for an earlier message of its key in a backlog.
package backlogs
