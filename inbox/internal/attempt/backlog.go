package attempt

// With the ordering BestEffort,
// messages are "unordered": a stored message normally does not block its key. A message in a backlog is
// the exception. If message 1 of a key waits there, message 2 must join the backlog instead of running.
//
// Nearly every message needs that check, so it is a further column of the claim, and costs no
// statement of its own.
//
// The check therefore sees the inbox as it was when the claim began, even if the claim then waits for
// another transaction, which has its key or a copy of the message. That does not weaken the order. Within a process, the
// key's previous message has committed before this claim begins. If another process adds a message to
// a backlog during the wait, the check misses it, but a claim that did not wait would miss it too.

// checksBacklog reports whether a message that runs alone needs the check. FollowsBacklog is set for the unordered
// messages to which the rule above applies. A batch does not call checksBacklog: it checks the keys of all such
// messages, and is undone if a message with one of those keys waits in a backlog.
func (it *Item) checksBacklog() bool {
	// A stored message is exempt if it has failed an attempt, or has a call to repeat. Its code has run
	// before, so waiting for an earlier message of its key would come too late to keep their order.
	// Waiting could also do harm: that run may have sent a request to a provider, and a repeat is safe
	// only until the provider forgets the idempotency key. A long backlog could outlast that time.
	mayHaveCalled := it.Row != nil && (it.Row.NeedsRepeat || it.Failures.Attempts > 0)
	return it.FollowsBacklog && !mayHaveCalled
}
