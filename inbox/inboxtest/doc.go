// Package inboxtest tests your consumers with a real database, but without a broker.
//
// These functions run your handlers, after which your test can inspect its tables:
//
//   - [Deliver] passes one message to a consumer.
//   - [Drain] runs the stored messages and the jobs that are due, such as those that the message
//     has added.
//   - [Advance] simulates the passing of time, such as three days, and runs the jobs that become
//     due.
//   - [Fire] handles a single inbox.Timer without waiting until it is due.
//
// [Check] goes further. It tests that a handler has the same effect despite retries, concurrency
// and lost connections:
//
//	func TestShip(t *testing.T) {
//		db := inboxtest.Database(t, `CREATE TABLE shipments (order_id bigint)`)
//		inboxtest.Check(t, db, handler.JSON(ship),
//			inboxtest.Messages(order{ID: 1}, order{ID: 2}),
//			inboxtest.Effect(`SELECT * FROM shipments`))
//	}
//
// # Mistakes
//
// [Check] stops at the first mistake that it finds, and explains how to fix it. It detects a
// handler that does any of the following:
//
//   - It writes outside its transaction.
//   - It calls another service inside its transaction. See [Calls].
//   - It depends on the order of messages that have different keys.
//   - It loses an update when two messages are handled at the same time.
//   - It keeps state in memory between attempts.
//   - It ignores a failed statement, unless that statement is a cleanup that runs with defer.
//   - It has a different effect when it runs in a batch. See [Check].
//
// # Server
//
// [Database] uses the PostgreSQL server in the environment variable DATABASE_URL. If you do not
// have a server, the separate module [github.com/semel-go/semel/inbox/inboxtest/embedded] starts
// one when that variable is not set:
//
//	db := inboxtest.DatabaseOn(t, embedded.URL(t), tables)
//
// # Limits
//
//   - A check covers only the messages and queries that you give it. Choose messages that change
//     the same rows, such as two payments into one account.
//   - A check tries one alternative order of the messages, and not every possible order.
//   - A check injects no faults into batches, or into retries of messages that are stored in the
//     inbox table.
//   - A check cannot see statements that do not go through [DB.Pool].
package inboxtest
