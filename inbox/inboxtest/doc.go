// Package inboxtest tests consumers on a real database, without a broker.
//
// [Deliver] gives a consumer one message, and [Drain] runs the jobs that follow. [Advance] lets time
// pass, such as three days, and runs the jobs that become due. [Fire] handles a single inbox.Timer without
// waiting for its time. The test then looks at its tables.
//
// [Check] tests that a handler keeps its effect under retries, concurrency and lost connections:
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
// [Check] stops at the first mistake and names the remedy. It finds a handler that:
//
//   - writes outside its transaction
//   - calls a service in its transaction, see [Calls]
//   - depends on the order of messages with different keys
//   - loses an update
//   - keeps state in memory between attempts
//   - ignores a failed statement, except one that it runs with defer, as a cleanup
//   - has another effect in a batch, see [Check]
//
// # Server
//
// [Database] uses the PostgreSQL server of DATABASE_URL. The separate module
// github.com/semel-go/semel/inbox/inboxtest/embedded starts a server if that
// variable is not set:
//
//	db := inboxtest.DatabaseOn(t, embedded.URL(t), tables)
//
// # Limits
//
// A check covers only the given messages and queries. Choose messages that touch
// the same rows, such as two payments into one account. It tries one other order,
// not all orders. Retries from the inbox table, and batches, run without injected faults.
// Statements that bypass [DB.Pool] are invisible.
package inboxtest
