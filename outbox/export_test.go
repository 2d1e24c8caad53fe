package outbox

import (
	"context"
	"time"

	"github.com/semel-go/semel/internal/postgres/purgeloop"
)

// WithMaxCounted limits the events that Status counts.
func (s Store) WithMaxCounted(n int) Store {
	q := *s.queries()
	q.maxCounted = n
	return Store{q: &q}
}

// WithMaxObject bounds how many bytes of payloads go into one object of the archive.
func (s Store) WithMaxObject(n int64) Store {
	q := *s.queries()
	q.archive.MaxObject = n
	return Store{q: &q}
}

// PurgeEvery sets a relay's purge interval and how often it checks for its
// lease.
func PurgeEvery(r *Relay, every, check time.Duration) {
	r.purges = purgeloop.Rhythm{Every: every, Check: check}
}

// Purges runs only the relay's purge loop.
func Purges(ctx context.Context, r *Relay) { r.purge(ctx) }

// TakePurgeLease asks whether a relay may purge.
func TakePurgeLease(ctx context.Context, r *Relay, every time.Duration) (bool, error) {
	return r.takePurgeLease(ctx, NewStore(r.cfg.Schema), every)
}

// DraftName returns the temporary file name of an object.
func DraftName(name string, data []byte) string { return draftName(name, data) }
