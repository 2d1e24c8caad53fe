// Package handler defines the types that all of Semel's packages share: messages, handlers,
// middleware, and the interfaces between Semel and a source of messages.
//
// A handler is your function that processes one message. Semel begins a transaction, saves the
// message's id in it, and passes the transaction to the handler. [JSON] creates a handler that
// receives the decoded payload:
//
//	h := handler.JSON(func(ctx context.Context, tx pgx.Tx, order Order, msg *handler.Message) error {
//		tag, err := tx.Exec(ctx, `UPDATE orders SET status = 'PAID' WHERE id = $1`, order.ID)
//		if err == nil && tag.RowsAffected() == 0 {
//			return fmt.Errorf("there is no order %d", order.ID) // Semel retries the message
//		}
//		return err
//	})
//
// Other functions in this package create other kinds of handlers:
//
//   - [Validated] also validates the decoded value.
//   - [Prepared] first calls another service, outside the transaction.
//   - [Mux] routes each message to the handler for its type.
//   - [Queued] and [Batch] let the messages of one transaction share round trips to the database.
//
// # Rules for handlers
//
// A handler must make all its changes through tx. It must not commit or roll back tx, and must not
// use tx after it has returned. After a rollback or a crash, the handler may run again for the same
// message, but its changes through tx take effect only once.
//
// The transaction runs one statement at a time, even if several goroutines use it. Finish all
// statements before the handler returns. If a statement is still running at that point, or the rows
// of a query are still open, the attempt fails and Semel closes the connection. A statement that
// begins after the handler has returned fails with an error, but does not prevent the commit.
//
// Semel cannot apply these checks to tx.Conn and tx.LargeObjects, so never pass their results to
// another goroutine.
//
// # Errors
//
// The handler's return value tells Semel what to do with the message:
//
//   - If the handler returns nil, Semel commits the transaction.
//   - If the error is wrapped with [Permanent], Semel stops retrying. The message immediately
//     becomes a dead letter, which is kept for an operator.
//   - If the error is wrapped with [RetryAfter], the attempt has failed, and Semel waits for the
//     given delay before the next one.
//   - Any other error counts as a failed attempt. Semel retries the message as often as the
//     consumer's settings allow.
//
// A middleware must not retry by itself. It should return the error, so that Semel can retry the
// message in a new transaction.
//
// # Concurrency
//
// Semel calls a [Func] from many goroutines at the same time. Each attempt receives its own copy of
// the [Message], including its byte slices. So even if a handler or a middleware changes the
// message, a retry and a dead letter still contain the message as it was received.
//
// The function in inbox.Config.Prepare receives the same copy as the handler. In contrast,
// inbox.Config.ID, inbox.Config.Fingerprint and observers receive the original message, and must
// not change it.
package handler
