package request

import (
	"context"
	"errors"
)

// A provider with idempotency keys may store its first response to a key, even an error, and send it again for
// every repeat. That response is a stored reply.

// statusInternal is the status of a request that failed while the provider executed it.
// 502, 503 and 504 usually come from a gateway, which stores nothing.
const statusInternal = 500

// IsStoredReply reports whether the provider marked err as a stored reply.
func IsStoredReply(err error) bool {
	var answer interface{ Replayed() bool }
	return errors.As(err, &answer) && answer.Replayed()
}

// SuspectsStoredReply reports whether err may be a stored reply without a mark:
// status 500 in response to a repeat.
func SuspectsStoredReply(ctx context.Context, err error) bool {
	c := CallOf(ctx)
	return c != nil && c.IsRepeat && MayBeStoredReply(err)
}

// MayBeStoredReply reports whether err has the status that a provider may store without a mark.
func MayBeStoredReply(err error) bool { return Status(err) == statusInternal }

// Status returns the HTTP status of the response that err reports, or 0.
func Status(err error) int {
	var answer interface{ HTTPStatusCode() int }
	if !errors.As(err, &answer) {
		return 0
	}
	if wrapper, ok := answer.(error); ok && answer.HTTPStatusCode() == 0 {
		return Status(errors.Unwrap(wrapper)) // AWS's SDK wraps the error of its HTTP client with the status 0
	}
	return answer.HTTPStatusCode()
}
