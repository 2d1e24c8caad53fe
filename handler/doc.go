// Package handler defines the types that all Semel packages share: messages,
// handlers, and the contract between a message source and Semel.
//
// A handler is a function that receives the transaction as an argument:
//
//	h := handler.JSON(func(ctx context.Context, tx pgx.Tx, order Order, msg *handler.Message) error {
//		tag, err := tx.Exec(ctx, `UPDATE orders SET status = 'PAID' WHERE id = $1`, order.ID)
//		if err == nil && tag.RowsAffected() == 0 {
//			return fmt.Errorf("there is no order %d", order.ID) // Semel retries the message
//		}
//		return err
//	})
//
// [Validated] also checks the value. [Prepared] calls another service first, outside
// the transaction. [Mux] selects a handler by the message's type. [Queued] and
// [Batch] let the messages of a transaction share round trips.
//
// # Rules for handlers
//
// A handler writes only through tx. It neither commits nor rolls back, and does
// not use tx after returning. After a rollback or a crash it may run again for
// the same message, but its writes take effect once.
//
// The transaction takes one statement at a time, also from several goroutines. If a statement is
// running when the handler returns, or the rows of a query are still open, the attempt fails and Semel
// closes the connection. A statement that begins after the handler has returned is refused, but
// does not prevent the commit.
//
// Semel cannot guard tx.Conn and tx.LargeObjects in this way. So never pass those two to a goroutine.
//
// # Errors
//
// Returning nil commits. [Permanent] sends the message to the dead letters
// immediately. [RetryAfter] requests a delay before the next attempt. Any other
// error is a failed attempt, which Semel retries within the consumer's
// limits. A middleware must not retry.
//
// # Concurrency
//
// A [Func] is called from many goroutines concurrently. Each attempt gets its own
// copy of the [Message], including its bytes. So a retry and a dead letter have the
// message as received, even if a handler or middleware has changed it.
//
// The inbox's Config.Prepare shares that copy with the handler. Its Config.ID, Config.Fingerprint
// and observers get the original, and must not change it.
package handler
