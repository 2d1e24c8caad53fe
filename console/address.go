package console

// callLink returns the address of one call. message is the UUID under which its message is claimed, because
// two messages can have the same id as text.
func callLink(consumer int32, message [16]byte, step string) string {
	return link("call", "consumer", consumer, "message", uuidText(message), "step", step)
}

// eventLink returns the address of one event of the outbox.
func eventLink(id string) string { return link("event", "id", id) }
