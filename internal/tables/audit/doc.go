// Package audit records the decisions of operators, and each time that an operator views a payload.
//
//	decisions, err := audit.Store{}.List(ctx, pool, audit.Filter{MessageID: letter.MessageID})
//
// # Recorded decisions
//
// The database records each replay, discard and reopening of a dead letter, in the
// same transaction. Package dlqjobs records edits, each letter that a job assigns to an owner,
// and who stops or continues a job.
// Package inbox records each pause and resume of a consumer.
//
// The command semel and the console record the other actions. If your program takes such an action
// through the store of another package, it passes that transaction to [Store.Record].
// A payload that is read with plain SQL leaves no record.
//
// With a synchronous standby, the command and the console report success only after the standby
// has the decision. If your program calls a store's method, only the COMMIT itself waits for the standby.
// If that wait is cancelled, the COMMIT still succeeds, and the method does not wait again. A failover can then
// remove the decision, and its letter or call is open again.
//
// # Retention
//
// A decision holds no payload and outlives its message. It stays until
// [Store.Purge] deletes it. A consumer does so if it sets inbox.Config.DecisionRetention,
// and so does the command "semel audit purge". By default, decisions stay forever.
package audit
