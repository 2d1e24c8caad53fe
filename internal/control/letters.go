package control

import "time"

// LetterSearch narrows the dead letters that a dlq.Store lists and counts. A zero field matches all.
// It is no part of dlq.Filter, because jobs and forms store filters, and an older process would widen them.
type LetterSearch struct {
	Key string

	// Since and Until bound the time of the last failure. Until is excluded.
	Since, Until time.Time
}

// LetterSearcher is a database that adds a search to the filters of a dlq.Store. Those must name no group.
type LetterSearcher interface{ LetterSearch() LetterSearch }
