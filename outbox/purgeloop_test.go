package outbox_test

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/tables/outboxpurge"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/release"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/schema"
)

// purging runs a relay that checks frequently for its purge lease.
func (b *testBundle) purging(t *testing.T, pool *pgxpool.Pool, every time.Duration, cfg outbox.RelayConfig, log *testkit.Log) (stop func()) {
	t.Helper()
	cfg.Schema, cfg.Logger = b.Schema, log.Logger(slog.LevelInfo)
	relay, err := outbox.NewRelay(pool, &recorder{}, cfg)
	require.NoError(t, err)
	outbox.PurgeEvery(relay, every, 20*time.Millisecond)
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(log.String())
		}
	})
	done := make(chan error, 1)
	go func() { done <- relay.Run(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		select {
		case err := <-done:
			require.NoError(t, err)
		case <-time.After(deadline):
			t.Error("the relay did not stop")
		}
	})
	t.Cleanup(stop)
	return stop
}

// leasedAt returns when a relay last took the purge lease.
func (b *testBundle) leasedAt(t *testing.T) time.Time {
	t.Helper()
	return query[time.Time](t, b, `SELECT purging_at FROM semel.relay_leases WHERE lo = 0`)
}

// old is how many events a purge should delete.
func (b *testBundle) old(t *testing.T) int {
	t.Helper()
	return query[int](t, b, `SELECT count(*)::int FROM semel.outbox WHERE coalesce(published_at, discarded_at) < now() - interval '7 days'`)
}

// due makes a purge due.
func (b *testBundle) due(t *testing.T) {
	t.Helper()
	b.exec(t, `UPDATE semel.relay_leases SET purging_at = clock_timestamp() - interval '7 h' WHERE lo = 0`)
}

// Relays purge old published events and keep unpublished ones. Only one relay
// purges, and a restart does not repeat the purge.
func TestRelay_Purges(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	const old, quarantined = 200, 2
	b.exec(t, `INSERT INTO semel.outbox (id, aggregatetype, aggregateid, type, created_at, published_at)
		SELECT gen_random_uuid(), 'order', n, 'OrderPaid', at, at
		FROM generate_series(1, $1::int) AS n, (SELECT clock_timestamp() - interval '8 days' AS at) AS o`, old)
	b.exec(t, `INSERT INTO semel.outbox (id, aggregatetype, aggregateid, type, created_at, quarantined_at)
		SELECT gen_random_uuid(), 'held', n, 'OrderPaid', at, at
		FROM generate_series(1, $1::int) AS n, (SELECT clock_timestamp() - interval '8 days' AS at) AS o`, quarantined)
	b.exec(t, `INSERT INTO semel.outbox (id, aggregatetype, aggregateid, type, created_at, published_at)
		SELECT gen_random_uuid(), 'young', '1', 'OrderPaid', at, at FROM (SELECT clock_timestamp() - interval '6 days' AS at) AS o`)
	b.due(t)
	began := b.leasedAt(t)
	log := &testkit.Log{}
	pools := []*pgxpool.Pool{b.NewPool(t, 6), b.NewPool(t, 6), b.NewPool(t, 6)}
	stops := []func(){}
	for _, pool := range pools {
		stops = append(stops, b.purging(t, pool, 6*time.Hour, outbox.RelayConfig{}, log))
	}
	b.write(t, order("new", 1))

	require.Eventually(t, func() bool { return log.Has("purged old rows") }, deadline, tick)
	b.awaitStates(t, "new", "published")
	require.Equal(t, map[string]int{"published": 2, "quarantined": quarantined}, b.counts(t))
	leased := b.leasedAt(t)
	require.True(t, leased.After(began))
	require.Len(t, log.Lines("purged old rows"), 1, "only one relay purges")
	require.Len(t, log.Lines("deleted=200"), 1)
	for i, stop := range stops { // restart the relays
		stop()
		stops[i] = b.purging(t, pools[i], 6*time.Hour, outbox.RelayConfig{}, log)
	}
	b.write(t, order("new", 2))
	b.awaitStates(t, "new", "published published")
	for _, stop := range stops {
		stop()
	}
	require.Equal(t, leased, b.leasedAt(t), "restarts purge nothing")
}

// A relay purges again after each interval.
func TestRelay_PurgesAgain(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	log := &testkit.Log{}
	b.purging(t, b.NewPool(t, 6), 100*time.Millisecond, outbox.RelayConfig{}, log)
	for round := 1; round <= 3; round++ {
		b.fill(t, 10)
		testkit.Await(t, fmt.Sprint("purge ", round), func() bool { return b.old(t) == 0 && len(log.Lines("purged old rows")) >= round })
	}
}

// A future timestamp from a former server's clock does not stop purging.
func TestRelay_PurgesAfterAClockAhead(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.fill(t, 10)
	b.exec(t, `UPDATE semel.relay_leases SET purging_at = clock_timestamp() + interval '1 year' WHERE lo = 0`)
	b.purging(t, b.NewPool(t, 6), 6*time.Hour, outbox.RelayConfig{}, &testkit.Log{})

	testkit.Await(t, "the purge of the old events", func() bool { return b.old(t) == 0 })
}

// A missing DELETE right is logged once, and the relay continues.
func TestRelay_MayNotPurge(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	pool := b.asRole(t, schema.Relay)
	log := &testkit.Log{}
	b.purging(t, pool, time.Millisecond, outbox.RelayConfig{}, log)
	b.write(t, order("1", 1))
	b.awaitPublished(t, 1) // it has started, with all rights
	b.exec(t, `REVOKE DELETE ON semel.outbox FROM `+pool.Config().ConnConfig.User)

	require.Eventually(t, func() bool { return len(log.Lines("purge not permitted")) == 1 }, deadline, tick)
	for range 3 { // retries are not logged
		leased := b.leasedAt(t)
		testkit.Await(t, "a renewed lease", func() bool { return b.leasedAt(t).After(leased) })
	}
	require.Len(t, log.Lines("not permitted"), 1)
	b.fill(t, 10)
	b.exec(t, `GRANT DELETE ON semel.outbox TO `+pool.Config().ConnConfig.User)
	require.Eventually(t, func() bool { return len(log.Lines("purged old rows")) == 1 }, deadline, tick)
}

func TestRelay_KeepsForever(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.due(t)
	relay, err := outbox.NewRelay(b.Pool, &recorder{}, outbox.RelayConfig{Schema: b.Schema, Retention: outbox.KeepForever})
	require.NoError(t, err)
	outbox.PurgeEvery(relay, time.Millisecond, time.Millisecond)
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()

	outbox.Purges(ctx, relay)

	require.NoError(t, ctx.Err(), "there is no loop")
}

// Only one of many concurrent relays gets the purge lease.
func TestRelay_OneTakesThePurgeLease(t *testing.T) {
	t.Parallel()

	b := setup(t)
	relay, err := outbox.NewRelay(b.Pool, &recorder{}, outbox.RelayConfig{Schema: b.Schema})
	require.NoError(t, err)
	ask := func() (won int64) {
		var wins atomic.Int64
		var asking sync.WaitGroup
		for range 16 {
			asking.Go(func() {
				taken, err := outbox.TakePurgeLease(t.Context(), relay, 6*time.Hour)
				if err != nil {
					t.Error(err)
				}
				if taken {
					wins.Add(1)
				}
			})
		}
		asking.Wait()
		return wins.Load()
	}

	require.Zero(t, ask(), "a new outbox has nothing old")
	b.due(t)
	require.EqualValues(t, 1, ask())
	require.Zero(t, ask())
	for range 2 { // a running purge renews its lease
		taken, err := outbox.TakePurgeLease(t.Context(), relay, 0)
		require.NoError(t, err)
		require.True(t, taken)
	}
}

// A relay's archive is temporarily unavailable, so nothing is
// deleted. The error appears in Stats and once in the log, and purging resumes
// when the archive returns.
func TestRelay_Archives(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.fill(t, 20)
	old, dir := b.old(t), filepath.Join(t.TempDir(), "not-mounted")
	log := &testkit.Log{}
	cfg := outbox.RelayConfig{Schema: b.Schema, Archive: outbox.DirectoryArchive(dir), Logger: log.Logger(slog.LevelInfo)}
	relay, err := outbox.NewRelay(b.NewPool(t, 6), &recorder{}, cfg)
	require.NoError(t, err)
	outbox.PurgeEvery(relay, time.Millisecond, time.Millisecond)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { defer close(done); outbox.Purges(ctx, relay) }()

	require.Eventually(t, func() bool { return relay.Stats().PurgeError != nil }, deadline, tick)
	require.ErrorContains(t, relay.Stats().PurgeError, dir)
	for range 3 { // retries are not logged
		leased := b.leasedAt(t)
		testkit.Await(t, "a renewed lease", func() bool { return b.leasedAt(t).After(leased) })
	}
	require.Len(t, log.Lines("purge failed: retrying later"), 1)
	require.Equal(t, old, b.old(t))

	require.NoError(t, os.Mkdir(dir, 0o750))

	require.Eventually(t, func() bool { return relay.Stats().Purged == int64(old) && relay.Stats().PurgeError == nil }, deadline, tick)
	cancel()
	<-done
	require.Zero(t, b.old(t))
	_, ids := archived(t, dir)
	require.Len(t, ids, old)
}

// A nightly command archives events after 60 days, and a relay has the default of 7 days. The relay once
// deleted each event before the command found it, so nothing was ever archived.
func TestRelay_LeavesEventsToAnArchivingPurge(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.fill(t, 20) // these events are 30 days old
	old, dir := b.old(t), t.TempDir()
	nightly := func() int64 {
		deleted, err := outboxpurge.New(b.Schema).Purge(t.Context(), b.Pool, 60*24*time.Hour, outboxpurge.Config{Archive: outbox.DirectoryArchive(dir)})
		require.NoError(t, err)
		return deleted
	}
	require.Zero(t, nightly()+nightly())
	require.Empty(t, files(t, dir))

	log := &testkit.Log{}
	b.due(t)
	stop := b.purging(t, b.NewPool(t, 6), time.Hour, outbox.RelayConfig{}, log)
	testkit.Await(t, "the relay's purge", func() bool { return log.Has("purge failed") || log.Has("purged old rows") })
	testkit.Await(t, "the pending events", func() bool { return b.counts(t)["pending"] == 0 })
	stop()

	require.Equal(t, old, b.old(t))
	require.True(t, log.Has("purge failed", "KeepForever"))
	require.Equal(t, 1, query[int](t, b, `SELECT count(*)::int FROM semel.archive_batches`), "only the first night adds a row")
	b.exec(t, `UPDATE semel.outbox SET published_at = published_at - interval '31 days', discarded_at = discarded_at - interval '31 days'`)
	require.EqualValues(t, old, nightly())
	_, ids := archived(t, dir)
	require.Len(t, ids, old)
}

// The nightly command is upgraded before the relays, and has found no event yet. A relay of the last release
// must leave the events to it too.
func TestUpgrade_RelayLeavesEventsToAnArchivingPurge(t *testing.T) {
	t.Parallel()

	last := release.Last.Build(t, "testdata/purgingrelay/main.go")
	b, log := setup(t), &testkit.Log{}
	b.fill(t, 20) // these events are 30 days old
	old := b.old(t)
	deleted, err := outboxpurge.New(b.Schema).Purge(t.Context(), b.Pool, 60*24*time.Hour, outboxpurge.Config{Archive: outbox.DirectoryArchive(t.TempDir())})
	require.NoError(t, err)
	require.Zero(t, deleted)

	b.due(t)
	relay := exec.CommandContext(t.Context(), last, b.URL, b.Schema)
	relay.Stderr = log
	require.NoError(t, relay.Start())
	t.Cleanup(func() { _ = relay.Wait() })
	testkit.AwaitEvery(t, "the relay's purge", time.Minute+testkit.Timeout, 100*time.Millisecond, func() bool {
		return log.Has("purge failed") || log.Has("purged old rows")
	})

	require.Equal(t, old, b.old(t))
	require.True(t, log.Has("purge failed", "is purged to an archive"), log.String())
}

// The first purge with an archive fails before it has begun a batch. A purge without one must still leave the
// events alone, until an operator ends the archiving.
func TestPurge_FailedArchivingGuardsTheEvents(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.fill(t, 2)
	old := b.old(t)
	b.exec(t, `ALTER TABLE semel.outbox ADD COLUMN note text`)
	_, err := b.purgeTo(t, outbox.DirectoryArchive(t.TempDir()), 0)
	require.ErrorContains(t, err, "columns that this version does not archive")

	_, err = b.purgeTo(t, nil, 0)
	require.ErrorContains(t, err, "is purged to an archive")

	b.exec(t, `DELETE FROM semel.archive_batches`)
	deleted, err := b.purgeTo(t, nil, 0)
	require.NoError(t, err)
	require.EqualValues(t, old, deleted)
}
