package msgrow

import (
	"slices"

	"github.com/semel-go/semel/handler"
)

// headerFetched marks an event that the user has fetched from a provider's API, in place of its webhook. As an
// added header, it passes through a user's wrapper around the inbox, and no producer can send it.
const headerFetched = "semel-fetched"

// MarkFetched marks msg as a fetched event.
func MarkFetched(msg *handler.Message) {
	msg.Headers = append(msg.Headers, handler.Header{Name: headerFetched, Value: []byte("true"), Tag: addedTag})
}

// IsFetched reports whether [MarkFetched] has marked msg. The bytes of such an event differ from those of its
// webhook, so it has no fingerprint.
func IsFetched(msg *handler.Message) bool {
	return slices.ContainsFunc(msg.Headers, func(h handler.Header) bool { return IsAdded(h) && h.Name == headerFetched })
}
