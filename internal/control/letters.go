package control

import (
	"context"
	"time"
)

// LetterSearch narrows the dead letters that a dlq.Store lists and counts. A zero field matches all.
// It is no part of dlq.Filter, because jobs and forms store filters, and an older process would widen them.
type LetterSearch struct {
	Key string

	// Since and Until bound the time of the last failure. Until is excluded.
	Since, Until time.Time
}

type letterSearchKey struct{}

// WithLetterSearch adds a search to the filters of the calls that get the result. They must name no group.
func WithLetterSearch(ctx context.Context, search LetterSearch) context.Context {
	return context.WithValue(ctx, letterSearchKey{}, search)
}

// LetterSearchOf returns the search of ctx, or the zero value.
func LetterSearchOf(ctx context.Context) LetterSearch {
	search, _ := ctx.Value(letterSearchKey{}).(LetterSearch)
	return search
}
