package inboxstore

import (
	"context"
)

// Pause pauses a consumer in all its processes until [Store.Resume], even across restarts.
// By names the operator, and reason has at most 1,000 characters. Both may be empty. They
// are recorded as a decision of package audit in the same transaction.
//
// Within a few seconds the consumer behaves as during the outage of a gate: sources pause,
// no handler starts, and no attempt is spent. Running handlers finish. Pause does not wait
// for that. inbox.Inbox.Store and webhooks still store messages.
//
// If the consumer is paused already, changed is false, and the first pause keeps its
// operator and reason. The error wraps [consumerpause.ErrNoConsumer] for an unknown name.
//
// # During a pause
//
//   - The order of each key is kept. Retries and replays wait in the inbox, and no prepare function
//     starts. If a job first replays a few letters as a test (dlqjobs.Config.Try), they wait too, and
//     the job does not time out meanwhile.
//   - inbox.Inbox.Process and inbox.Inbox.ProcessBatch return inbox.ErrOutage. But if a webhook's Accept passes
//     its context to Process, the message is stored. For 6 hours after the resume, that call still
//     stores a message whose key has stored messages, so that it does not overtake them.
//   - The process stays ready, and its shutdown waits for no held message.
//   - inbox.Stats.PausedBy and the metric semel_consumer_paused have the cause operator.
//   - inbox.Retry.MaxAge keeps counting. If it passes, the message runs once more, and dies if that
//     attempt fails.
//   - The consumer purges no records until 6 hours after the resume.
//
// A process with Run or Work reads the pause at its start, and then every second or two. If a read
// fails, the last known state stays. A process with only Process reads it during a call, at most
// every 3 s.
func (s Store) Pause(ctx context.Context, db DB, consumer, by, reason string) (changed bool, err error) {
	_, changed, err = s.pauses.Pause(ctx, db, consumer, by, reason)
	return changed, err
}

// Resume ends the pause of [Store.Pause], and records that by has done so. The processes
// continue within a few seconds, unless an outage or lost commits pause them too.
//
// If the database has no pause, changed is false. A running process may still be paused then, because
// it keeps its pause when a restore removes that from the database. The call resumes such a process
// too. Like every resume, it delays the purge for 6 hours.
// The error wraps [consumerpause.ErrNoConsumer] for an unknown name.
func (s Store) Resume(ctx context.Context, db DB, consumer, by string) (changed bool, err error) {
	_, changed, err = s.pauses.Resume(ctx, db, consumer, by)
	return changed, err
}
