package dedup

import (
	"context"
	"fmt"
	"time"
)

// PurgeCalls deletes external calls that are older than retention and whose messages have no
// deduplication entry. [Store.Purge] deletes the other calls with their messages. Calls with an
// unknown outcome are kept. Both also keep a call that an operator has resolved, while its message
// is a discarded dead letter that can be reopened.
//
// It returns the number of deleted calls, even with an error. The arguments are
// those of [Store.Purge].
func (s Store) PurgeCalls(ctx context.Context, db DB, retention time.Duration, cfg PurgeConfig) (deleted int64, err error) {
	deleted, err = s.purge(ctx, db, "calls", s.queries().sql("purge_calls"), retention, cfg)
	if err != nil {
		return deleted, fmt.Errorf("purge calls older than %s (%d deleted): %w", retention, deleted, err)
	}
	return deleted, nil
}
