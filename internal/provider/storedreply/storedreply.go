// Package storedreply recognises stored replies. A provider with idempotency keys may store
// its first answer to a key, even an error, and send it again for every repeat.
// The ledger of calls (package dedup/calls) and the breakers share these rules. The package also
// tells the ledger when an HTTP client has followed a redirect.
package storedreply

import (
	"context"
	"errors"
)

// statusInternal is the status of a request that failed while the provider executed it.
// 502, 503 and 504 usually come from a gateway, which stores nothing.
const statusInternal = 500

type repeatKey struct{}

// WithRepeat marks the context of a repeat: a call under an idempotency key that the provider may
// have seen before.
func WithRepeat(ctx context.Context) context.Context {
	return context.WithValue(ctx, repeatKey{}, true)
}

// Marked reports whether the provider marked err as a stored reply.
func Marked(err error) bool {
	var answer interface{ Replayed() bool }
	return errors.As(err, &answer) && answer.Replayed()
}

// Suspected reports whether err may be a stored reply without a mark:
// status 500 in answer to a repeat.
func Suspected(ctx context.Context, err error) bool {
	return ctx.Value(repeatKey{}) != nil && IsPossible(err)
}

// IsPossible reports whether err has the status that a provider may store without a mark.
func IsPossible(err error) bool { return Status(err) == statusInternal }

// Status returns the HTTP status of the answer that err reports, or 0.
func Status(err error) int {
	var answer interface{ HTTPStatusCode() int }
	if !errors.As(err, &answer) {
		return 0
	}
	return answer.HTTPStatusCode()
}
