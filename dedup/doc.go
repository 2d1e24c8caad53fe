// Package dedup records which messages have been handled, so that each message takes effect only
// once. The rest of Semel is built on this package. You can also use it on its own, if you want to
// manage the transaction yourself.
//
// [Claim] inserts the message's id into a table of processed ids, and reports whether the id is
// new. Make your changes only if it is:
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
// Acknowledge the message only after the commit. If the database is unavailable, keep the message,
// wait, and repeat the transaction. Do not return the message to the broker each time, because a
// broker may drop a message that is returned too often.
//
// # Why it works
//
// The processed id and your changes are in the same transaction, so either both are committed or
// neither is.
//
// A claim is a single INSERT ... ON CONFLICT DO NOTHING, and the number of inserted rows shows
// whether the id is new. If a duplicate arrives while the first transaction is still open, its
// claim waits for that transaction. If the first transaction rolls back, the duplicate's claim
// succeeds. So there is no race between checking an id and inserting it, and no lease is needed.
//
// # Versions
//
// A message that is not a duplicate can still be outdated. For example, version 3 of a customer's
// address may arrive after version 4. If every message contains the whole state of its entity, the
// [VersionGuard] middleware can skip such messages. Their outcome is called "superseded".
//
// # Limits
//
//   - A duplicate is recognised only for as long as its processed id is kept.
//   - Each database has its own processed ids, so a message that was claimed in one database is new
//     to another.
//   - [Claim] does not compare payloads. To detect a known id with different content, use package
//     inbox.
//
// # Isolation
//
// Under READ COMMITTED, a claim never fails because of another claim. Under REPEATABLE READ and
// SERIALIZABLE, a claim fails with SQLSTATE 40001 if a duplicate is being handled at the same time.
// In that case, run the transaction again.
package dedup
