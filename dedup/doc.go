// Package dedup records which messages were handled, so that each takes effect
// once. It is the primitive under the rest of Semel and can be used alone:
//
//	tx, err := pool.Begin(ctx)
//	...
//	defer tx.Rollback(ctx)
//	claimed, err := dedup.Claim(ctx, tx, "shipping", id)
//	if err != nil {
//		return err
//	}
//	if claimed {
//		// the effect, through tx
//	}
//	return tx.Commit(ctx) // also after a duplicate: it waits for a synchronous standby
//
// Acknowledge the message after that commit. In an outage, hold the message, wait and
// repeat the transaction: a broker may drop a message that returns to it too often.
//
// # Why it works
//
// The record and the effect are in one transaction: both commit or neither
// does. The claim is one INSERT ... ON CONFLICT DO NOTHING, and its row count
// decides. A duplicate waits for the first transaction and gets the message
// if that rolls back. There is no check-then-act race and no lease.
//
// # Versions
//
// A message that is not a duplicate may still be stale, because a newer one
// arrived first. If every message carries the whole state, the [VersionGuard]
// middleware can end stale messages as superseded.
//
// # Limits
//
// A duplicate is recognised as long as its row is kept. A message claimed in
// one database is unknown in another. [Claim] compares no payloads; package
// inbox does.
//
// # Isolation
//
// Under READ COMMITTED a claim never fails because of another one. Under
// REPEATABLE READ and SERIALIZABLE a duplicate in flight makes it fail with
// SQLSTATE 40001: run the transaction again.
package dedup
