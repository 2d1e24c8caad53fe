// Package actions is the set of changes that an operator can make. Each action is one function,
// which also records its decision in the audit. The command and the console parse their input,
// call that function, and show its result. So both write the same row.
//
// Before an action, both show its [Caution]: the warnings, and whether it needs a confirmation.
//
// Some actions belong to another package, most of them because users call them too. They have no
// second function here. The lists below name every action, wherever it is.
//
// # Dead letters
//
//   - Replay, discard or reopen one: [inboxstore.Store.Replay], [inboxstore.Store.Discard] and
//     [inboxstore.Store.Reopen]. A trigger of the table records them. To refuse a letter that has changed
//     since the operator saw it, pass them the database that [Store.AsReviewed] returns.
//   - Discard one with a note: [Store.Discard].
//   - Edit one: [dlqjobs.Store.Edit].
//   - Assign one: [Store.Assign].
//   - Replay, discard or assign many, as a job: Start, Drive and Stop of
//     [dlqjobs.Store]. The audit gets a row for each letter.
//   - Continue a job: [Store.ResumeJob].
//
// # Stored messages
//
//   - Run one now: [Store.RunNow].
//   - Run a group now: [github.com/semel-go/semel/internal/operator/retrying.Store.RunNow].
//   - Remove: [inboxstore.Store.Remove]. The audit shows the discard of a dead letter.
//   - Remove a group, as a job: SelectRetrying, Start and Drive of [dlqjobs.Store].
//   - Run or remove a timer as a page has shown it: [Store.RunTimer] and [Store.RemoveTimer].
//
// # Calls and events
//
//   - Resolve a call: [Store.ResolveCall]. The console then calls [Store.ReplayAfterCall].
//     [callstore.Judge] has the rules for these decisions.
//   - Retry or discard an event: [Store.RetryEvent] and [Store.DiscardEvent].
//   - Move the outbox to another destination: [Store.MoveOutbox]. Only the command offers that.
//
// # Consumers
//
//   - Pause or resume: [consumerpause.Store.Pause] and [consumerpause.Store.Resume].
//   - Retire: [Store.Retire].
//   - Divide its buckets between a database and its clone: [Store.Split].
//   - Go back after lost commits, or accept the loss: [Store.DecideLoss].
//
// # Personal data
//
//   - Erase: [github.com/semel-go/semel/inbox/repair.Store.Erase].
//
// # Looks at payloads
//
// Before the command or the console shows a payload, it records that look in the audit: [Store.LookAtLetter],
// [Store.LookAtMessage], [Store.LookAtEvent], [Store.LookAtResult] and [Store.LookAtErrorBody].
//
// # Maintenance
//
// Only the command offers these changes, and the audit does not record them.
//
//   - Purge: [dlqstore.Store.Purge], [dedup.Store.Purge], [dedup.Store.PurgeCalls], outboxpurge.Store.Purge
//     and [audit.Store.Purge].
//   - Mark the events that Debezium has published: [outboxstore.Store.MarkPublished].
//   - Restore archived events: [Store.RestoreEvents].
//   - Import handled ids: [github.com/semel-go/semel/internal/operator/idimport.Run].
//   - Migrate: [github.com/semel-go/semel/schema.Up] and [github.com/semel-go/semel/schema.Down].
package actions
