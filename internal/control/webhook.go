package control

import "context"

type webhookKey struct{}

// AsWebhook marks the context of a webhook's messages. A paused inbox stores them, even if
// a user's Accept asks it to handle them at once.
func AsWebhook(ctx context.Context) context.Context {
	return context.WithValue(ctx, webhookKey{}, true)
}

// IsWebhook reports whether ctx comes from [AsWebhook].
func IsWebhook(ctx context.Context) bool { return ctx.Value(webhookKey{}) != nil }

// Webhook says how a request to an endpoint has ended.
type Webhook struct {
	Endpoint string

	// RefusedWith is the status of the answer, or 0 if that was 200.
	RefusedWith int

	// Reason says why the request has produced no message for the inbox, and is empty if it has
	// produced one. Type is the type of an event that the endpoint has dropped.
	Reason, Type string

	// Routine is set if Reason is normal for a healthy endpoint, however often it occurs.
	Routine bool
}

// NoteWebhook calls [Inbox.NoteWebhook] if storer is an inbox or embeds one.
func NoteWebhook(ctx context.Context, storer any, w Webhook) {
	if in := inboxOf(storer); in != nil {
		in.NoteWebhook(ctx, w)
	}
}
