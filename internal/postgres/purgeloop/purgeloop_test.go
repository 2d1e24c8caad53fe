package purgeloop_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/postgres/purgeloop"
)

// table is a fake table with a shared purge lease.
type table struct {
	log     bytes.Buffer
	polls   int
	starts  []time.Duration // start of each purge, relative to the start of the loop
	renewed []time.Duration // time of each renewal, likewise
	last    time.Time
	answer  func() error                              // error of TakeLease; may be nil
	purge   func(func(int64, float64)) (int64, error) // nil: deletes one row
}

// run runs the loop for the given time. It needs a synctest bubble.
func (b *table) run(t *testing.T, while time.Duration) {
	t.Helper()
	start := time.Now()
	ctx, cancel := context.WithTimeout(t.Context(), while)
	defer cancel()
	purgeloop.Loop{
		Rhythm: purgeloop.Usual(),
		TakeLease: func(_ context.Context, every time.Duration) (bool, error) {
			if every == 0 {
				b.renewed = append(b.renewed, time.Since(start))
				b.last = time.Now()
				return true, nil
			}
			b.polls++
			if b.answer != nil {
				if err := b.answer(); err != nil {
					return false, err
				}
			}
			if time.Since(b.last) < every {
				return false, nil
			}
			b.last = time.Now()
			b.starts = append(b.starts, time.Since(start))
			return true, nil
		},
		Purge: func(_ context.Context, progress func(int64, float64)) (int64, error) {
			if b.purge == nil {
				return 1, nil
			}
			return b.purge(progress)
		},
		Logger: slog.New(slog.NewTextHandler(&b.log, nil)),
	}.Run(ctx)
	require.Error(t, ctx.Err(), "the loop runs until its context ends")
	require.Equal(t, while, time.Since(start), "the loop stops promptly")
}

func (b *table) logged(text string) int { return strings.Count(b.log.String(), text) }

// The loop polls often and purges when due. The first purge follows a delay.
func TestLoop(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		b := &table{}
		b.run(t, 20*time.Hour)

		require.GreaterOrEqual(t, b.polls, 20*3-1, "at least once in 20 minutes")
		require.Positive(t, b.starts[0])
		require.LessOrEqual(t, b.starts[0], 20*time.Minute)
		require.Len(t, b.starts, 4)
		for i, at := range b.starts[1:] {
			require.GreaterOrEqual(t, at-b.starts[i], 6*time.Hour)
			require.LessOrEqual(t, at-b.starts[i], 6*time.Hour+20*time.Minute)
		}
		require.Equal(t, 4, b.logged("purged old rows"))
		require.Zero(t, b.logged("WARN"))
	})
}

// Processes that start together do not poll together.
func TestLoop_FirstPollIsRandom(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		first := map[time.Duration]bool{}
		for range 20 {
			b := &table{}
			b.run(t, time.Hour)
			first[b.starts[0]] = true
		}
		require.Greater(t, len(first), 15)
	})
}

// Restarts every 15 minutes do not change the purge frequency.
func TestLoop_Restarts(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		b := &table{}
		for range 100 {
			b.run(t, 15*time.Minute)
		}
		require.GreaterOrEqual(t, len(b.starts), 3)
		require.LessOrEqual(t, len(b.starts), 5)
	})
}

// Consecutive failures are logged once, and the purge is retried.
func TestLoop_Fails(t *testing.T) {
	t.Parallel()

	forbidden, raced := &pgconn.PgError{Code: "42501"}, &pgconn.PgError{Code: "40001"}
	tests := []struct {
		name string
		err  error
		want string
	}{
		{name: "Unavailable", err: errors.New("connection refused"), want: "purge failed: retrying later"},
		{name: "Forbidden", err: forbidden, want: "purge not permitted"},
	}
	for _, tt := range tests {
		t.Run(tt.name+"Lease", func(t *testing.T) {
			t.Parallel()

			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				b := &table{}
				b.answer = func() error {
					if time.Since(began) < 3*time.Hour {
						return fmt.Errorf("take the lease: %w", tt.err)
					}
					return nil
				}
				b.run(t, 5*time.Hour)
				require.Equal(t, 1, b.logged("WARN"))
				require.Equal(t, 1, b.logged(tt.want))
				require.Len(t, b.starts, 1)
			})
		})
		t.Run(tt.name+"Purge", func(t *testing.T) {
			t.Parallel()

			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				b := &table{}
				b.purge = func(func(int64, float64)) (int64, error) {
					if time.Since(began) < 12*time.Hour || time.Since(began) > 24*time.Hour {
						return 0, fmt.Errorf("purge: %w", tt.err)
					}
					return 1, nil
				}
				b.run(t, 48*time.Hour)
				require.Equal(t, 2, b.logged(tt.want), "logged once, and again after a success")
				require.Equal(t, 2, b.logged("WARN"))
				require.GreaterOrEqual(t, len(b.starts), 7)
			})
		})
	}

	synctest.Test(t, func(t *testing.T) { // another process has just taken the lease
		b := &table{answer: func() error { return raced }}
		b.run(t, 5*time.Hour)
		require.Empty(t, b.log.String())
	})
}

// A long purge renews its lease, so that no other purge starts.
func TestLoop_RenewsLease(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		b := &table{}
		b.purge = func(progress func(int64, float64)) (int64, error) {
			for range 8 * 60 {
				time.Sleep(time.Minute) // the bubble's clock
				progress(1, 0.5)
				require.Less(t, time.Since(b.last), 2*time.Hour)
			}
			return 1, nil
		}
		b.run(t, 10*time.Hour)
		require.Len(t, b.starts, 1)
		require.GreaterOrEqual(t, len(b.renewed), 5)
		require.LessOrEqual(t, len(b.renewed), 6)
	})
}

// The table of leases is locked. Each loop once kept a connection of the pool until the lock had ended.
func TestLoop_LockedLease(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		var longest time.Duration
		wait := func(ctx context.Context, _ time.Duration) (bool, error) {
			began := time.Now()
			<-ctx.Done()
			longest = max(longest, time.Since(began))
			return false, ctx.Err()
		}

		purgeloop.Loop{Rhythm: purgeloop.Usual(), TakeLease: wait, Logger: slog.New(slog.DiscardHandler)}.Run(ctx)

		require.Equal(t, 10*time.Second, longest)
	})
}
