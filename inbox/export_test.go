package inbox

import (
	"context"
	"time"

	"github.com/semel-go/semel/internal/postgres/purgeloop"
)

// ConfigOf returns an inbox's configuration with defaults applied.
func ConfigOf(in *Inbox) Config { return in.cfg }

// PurgeEvery sets how often an inbox purges, and how often it checks whether a
// purge is due.
func PurgeEvery(in *Inbox, every, look time.Duration) {
	in.retention.Rhythm = purgeloop.Rhythm{Every: every, Look: look}
}

// ReadPauseEvery sets how long runs and callers rely on a read of the operator's pause.
func ReadPauseEvery(in *Inbox, every time.Duration) { in.intake.pause.ReadEvery(every) }

// BatchTime sets how long a batch may take until its COMMIT.
func BatchTime(in *Inbox, limit time.Duration) { in.runner.BatchTime = limit }

// BatchSize returns the current size of batches.
func BatchSize(in *Inbox) int {
	in.batchSize.mu.Lock()
	defer in.batchSize.mu.Unlock()
	return in.batchSize.Size
}

// TrustReadFor sets how long a shared read can prove a duplicate.
func TrustReadFor(in *Inbox, age time.Duration) { in.shortcut.trustFor = age }

// Purges runs only the purge loop.
func Purges(ctx context.Context, in *Inbox) { in.retention.Purge(ctx) }

// StallAge overrides the two minutes for which a message may stall.
func StallAge(in *Inbox, age time.Duration) { in.policy.StallAge = age }

// PurgeOnce runs one purge, whether it is due or not.
func PurgeOnce(ctx context.Context, in *Inbox) (int64, error) {
	return in.retention.PurgeOnce(ctx, func(int64, float64) {})
}
