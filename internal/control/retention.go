package control

import (
	"context"
	"time"
)

// A webhook's provider may resend a message for a long time, and the inbox must remember the message's id
// for as long: its retention. An endpoint knows only its storer, the value that it passes messages to.
// That may be an inbox, or a user's wrapper around one.

// AskRetention calls [Inbox.AskRetention] if storer is an inbox or embeds one.
// An inbox behind any other wrapper learns the time with a message, through [WithRetention].
func AskRetention(storer any, retention time.Duration) {
	if in := inboxOf(storer); in != nil {
		in.AskRetention(retention)
	}
}

type retentionKey struct{}

// WithRetention asks for a retention from the inbox that gets a message with the
// returned context. Only a context passes through the wrappers that users write.
func WithRetention(ctx context.Context, retention time.Duration) context.Context {
	if retention <= 0 {
		return ctx
	}
	return context.WithValue(ctx, retentionKey{}, retention)
}

// Retention returns the time that [WithRetention] has set, or 0.
func Retention(ctx context.Context) time.Duration {
	retention, _ := ctx.Value(retentionKey{}).(time.Duration)
	return retention
}
