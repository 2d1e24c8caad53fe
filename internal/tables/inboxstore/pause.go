package inboxstore

import "context"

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
// The runbook and "An operator's pause" in docs/reference/consumers.md describe the consumer meanwhile.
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
