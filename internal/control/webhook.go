package control

import (
	"context"
	"time"
)

// A webhook's provider may resend a message for a long time, and the inbox must remember the message's id
// for as long: its retention. An endpoint knows only its storer, the value that it passes messages to.
// That may be an inbox, or a user's wrapper around one.

// AskRetention calls [Inbox.AskRetention] if storer is an inbox or embeds one.
// An inbox behind any other wrapper learns the time with a message, through [AsWebhook].
func AskRetention(storer any, retention time.Duration) {
	if in := inboxOf(storer); in != nil {
		in.AskRetention(retention)
	}
}

type webhookKey struct{}

// AsWebhook marks the context of a webhook's messages, because only a context passes through the wrappers
// that users write. A paused inbox stores these messages, even if a user's Accept asks it to handle them at
// once. It also keeps their records for the retention, which may be 0.
func AsWebhook(ctx context.Context, retention time.Duration) context.Context {
	return context.WithValue(ctx, webhookKey{}, retention)
}

// Retention returns the time that [AsWebhook] has set, or 0.
func Retention(ctx context.Context) time.Duration {
	retention, _ := ctx.Value(webhookKey{}).(time.Duration)
	return retention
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
