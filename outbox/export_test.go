package outbox

import (
	"context"
	"time"

	"github.com/semel-go/semel/internal/postgres/purgeloop"
)

// PurgeEvery sets a relay's purge interval and how often it checks for its
// lease.
func PurgeEvery(r *Relay, every, check time.Duration) {
	r.purges = purgeloop.Rhythm{Every: every, Check: check}
}

// Purges runs only the relay's purge loop.
func Purges(ctx context.Context, r *Relay) { r.purge(ctx) }

// TakePurgeLease asks whether a relay may purge.
func TakePurgeLease(ctx context.Context, r *Relay, every time.Duration) (bool, error) {
	return r.takePurgeLease(ctx, every)
}

// DraftName returns the temporary file name of an object.
func DraftName(name string, data []byte) string { return draftName(name, data) }
