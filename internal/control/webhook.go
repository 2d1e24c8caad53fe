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
