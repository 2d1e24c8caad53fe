package history

import (
	"context"
	"slices"
	"time"

	"github.com/semel-go/semel/internal/postgres/pgscan"
)

const maxRequests = 100

// Request is a request that package idempotency has answered, without the content of its
// response. A request that failed or is in progress has no record.
type Request struct {
	API   string // the name given to idempotency.New
	Key   string // the Idempotency-Key, without quotes
	Scope string // the account; it need not be UTF-8
	Route string // the pattern of the route, or else the method

	Status int    // of the response
	Size   int    // of the stored response with its headers, in bytes
	KeyID  string // of the codec; empty if the response is not encoded

	CreatedAt time.Time // when the request claimed its key
	KeepUntil time.Time // when a purge may delete the response
}

// readRequests is a stage of [Store.Find]. It adds the requests that have the search text as their
// idempotency key. There can be several, because many accounts may use one key.
func (f *finder) readRequests(ctx context.Context) error {
	if !f.readsResponses {
		f.limit("Requests are missing: the database role lacks permission to read their responses.")
		return nil
	}
	r := Request{Key: f.text}
	var scope []byte
	targets := []any{&r.API, pgscan.Bytes(&scope), &r.Route, &r.Status, &r.Size, &r.KeyID, utc{&r.CreatedAt}, utc{&r.KeepUntil}}
	err := f.each(ctx, f.sql("requests"), []any{f.text, maxRequests + 1}, targets, func() {
		if len(f.history.Requests) == maxRequests {
			f.limit("More requests match: at most %d are shown.", maxRequests)
			return
		}
		r.Scope = string(scope)
		f.history.Requests = append(f.history.Requests, r)
	})
	slices.SortStableFunc(f.history.Requests, func(a, b Request) int { return a.CreatedAt.Compare(b.CreatedAt) })
	return err
}
