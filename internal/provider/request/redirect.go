package request

import (
	"context"
	"sync/atomic"
)

type redirectKey struct{}

// WatchRedirects returns a context under which [NoteRedirect] sets followed. The ledger of calls passes
// it to the user's function, and package httpbreaker notes the redirects.
func WatchRedirects(ctx context.Context, followed *atomic.Bool) context.Context {
	return context.WithValue(ctx, redirectKey{}, followed)
}

// NoteRedirect records that an HTTP client has followed a redirect. The error of the
// later request says nothing about the first, which the provider may have executed.
func NoteRedirect(ctx context.Context) {
	if followed, ok := ctx.Value(redirectKey{}).(*atomic.Bool); ok {
		followed.Store(true)
	}
}
