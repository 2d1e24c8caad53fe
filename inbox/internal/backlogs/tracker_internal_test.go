package backlogs

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/internal/provider/request"
	"github.com/semel-go/semel/internal/tables/stored"
)

// lookupCounter counts the lookups of [stored.Table.FirstRows] for two keys. Each read fails, so that all keys
// stay known, until isEmpty is set. A read then finds no row.
type lookupCounter struct {
	stored.DB

	lookups [2]atomic.Int64
	isEmpty atomic.Bool
}

func (db *lookupCounter) SendBatch(_ context.Context, b *pgx.Batch) pgx.BatchResults {
	for _, hash := range b.QueuedQueries[1].Arguments[1].([]int64) {
		db.lookups[hash].Add(1)
	}
	if db.isEmpty.Load() {
		return noRows{}
	}
	return noRows{err: errors.New("no answer")}
}

type noRows struct {
	pgx.BatchResults
	err error
}

func (r noRows) Close() error { return r.err }

type fullCap struct{ request.Cap }

// One key waits for an account that a limit throttles, and another for one that was unavailable. Only the second
// must be looked up at each read, until the first account's backlog has ended.
func TestTracker_ReadsThrottledKeysRarely(t *testing.T) {
	t.Parallel()

	for name, place := range map[string]stored.Place{"MaxRate": {Quota: &request.Quota{}}, "MaxConcurrent": {Full: fullCap{}}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			synctest.Test(t, func(t *testing.T) {
				const throttled, recovering = 0, 1
				db := &lookupCounter{}
				tracker := newTestTracker(Config{Rows: stored.New("semel", time.Minute).Of(1), DB: db})
				place.Backlog, place.Breaker = "carrier", breaker.New("carrier", breaker.Config{})
				tracker.scheduler.Join(&place)
				tracker.scheduler.Join(&stored.Place{Backlog: "bank", Breaker: breaker.New("bank", breaker.Config{})})
				tracker.keys.Add(throttled, "carrier")
				tracker.keys.Add(recovering, "bank")
				go tracker.WatchKeys(t.Context())

				time.Sleep(1000*tracker.keys.ReadDelay() + time.Millisecond)
				require.EqualValues(t, 1000, db.lookups[recovering].Load())
				require.EqualValues(t, 10, db.lookups[throttled].Load())

				db.isEmpty.Store(true)
				tracker.scheduler.mu.Lock()
				delete(tracker.scheduler.byName, "carrier") // as after a fetch that finds the backlog empty
				tracker.scheduler.mu.Unlock()
				time.Sleep(tracker.keys.ReadDelay())
				require.True(t, tracker.keys.IsEmpty())
			})
		})
	}
}
