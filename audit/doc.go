// Package audit records the decisions of operators, and their looks at payloads.
//
//	decisions, err := audit.Store{}.List(ctx, pool, audit.Filter{MessageID: letter.MessageID})
//
// # Recorded decisions
//
// The database records each replay, discard and reopening of a dead letter, in the
// same transaction. Package inbox/repair records edits and the assignments of its jobs.
// Package inbox records each pause and resume of a consumer.
//
// The command semel and the console record the other actions. A program that calls
// the stores for these actions passes its transaction to [Store.Record].
// Plain SQL can read a payload without a record.
//
// With a synchronous standby, the command and the console report success only after the standby
// has the decision. The stores' methods do not wait a second time if a commit's wait is cancelled.
// A failover can then remove the decision, and its letter or call is open again.
//
// # Retention
//
// A decision holds no payload and outlives its message. It stays until
// [Store.Purge] deletes it. A consumer does so if it sets inbox.Config.DecisionRetention.
package audit
