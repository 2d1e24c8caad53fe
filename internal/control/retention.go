package control

import (
	"context"
	"time"
)

// AskRetention calls [Inbox.AskRetention] if storer is an inbox or embeds one.
func AskRetention(storer any, retention time.Duration) {
	part, ok := storer.(interface{ controls() *Inbox })
	if !ok {
		return
	}
	// A wrapper may embed an inbox that is still nil. [WithRetention] reaches it later.
	defer func() { _ = recover() }()
	part.controls().AskRetention(retention)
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
