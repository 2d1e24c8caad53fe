package activity

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/postgres/primary"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestWrite_FailureLosesNothing(t *testing.T) {
	t.Parallel()

	b := setup(t)
	r := b.recorder(time.Hour)
	unlock := b.lock(t, "activity_figures")

	r.Failed(t.Context(), subject("evt_1"), errStock)
	require.Error(t, r.Flush(t.Context()))
	r.Failed(t.Context(), subject("evt_2"), errStock)
	unlock()
	require.NoError(t, r.Flush(t.Context()))

	require.Equal(t, "(0,0,0,2,0)", b.text(t, totals))
	require.Equal(t, "2", b.text(t, `SELECT count(*) FROM activity_messages`))
}

// A COMMIT succeeds, but its answer is lost. The repeated write must not count twice.
func TestWrite_RepeatCountsOnce(t *testing.T) {
	t.Parallel()

	b := setup(t)
	r := b.recorder(time.Hour)
	r.Failed(t.Context(), subject("evt_1"), errStock)
	sent := r.buffer
	require.NoError(t, r.Flush(t.Context()))

	r.writer.unsent = &report{batch: sent, number: r.writer.writes, startedAt: time.Now()}
	require.NoError(t, r.Flush(t.Context()))

	require.Equal(t, "(0,0,0,1,0)", b.text(t, totals))
}

func TestWrite_RefusedStepsDoNotHoldUpTheCounts(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.exec(t, `ALTER TABLE activity_messages ADD CHECK (false)`)
	r := b.recorder(time.Hour)
	r.Failed(t.Context(), subject("evt_1"), errStock)

	for range maxRefusals {
		require.Error(t, r.Flush(t.Context()))
	}
	require.NoError(t, r.Flush(t.Context()))

	require.Equal(t, "(0,0,0,1,1)", b.text(t, totals))
}

func TestWrite_CorrectsTheClock(t *testing.T) {
	t.Parallel()

	b := setup(t)
	r := b.recorder(time.Hour)
	const content = `{"counts": [{"minute": "2026-01-01T10:00:00Z", "handled": 1, "duplicates": 0, "dead": 0, "failed": 0, "unrecorded": 0}],
		"steps": [{"at": "2026-01-01T10:00:05Z", "message_id": "00000000-0000-0000-0000-000000000001", "attempt": 1, "outcome": "failed"}]}`

	b.exec(t, r.writer.sql("record"), content, r.writer.id.String(), (time.Hour - time.Second).Microseconds(), 1, 7)

	require.Equal(t, "2026-01-01 11:00:00+00", b.text(t, `SELECT to_char(minute AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI:SS+00') FROM activity_figures`))
	require.Equal(t, "true", b.text(t, `SELECT at = '2026-01-01T11:00:04Z' FROM activity_messages`))
}

func TestWrite_Purges(t *testing.T) {
	t.Parallel()

	b := setup(t)
	const kept = `SELECT (count(*) FILTER (WHERE keep_until < now()), count(*) FILTER (WHERE keep_until > now() + interval '1 day')) FROM `
	for _, days := range []int{-1, 2} { // of a consumer that no longer runs
		b.exec(t, `
			WITH t AS (SELECT now() - interval '9 days' + $1 * interval '1 minute' AS at, now() + $1 * interval '1 day' AS until),
			a AS (INSERT INTO activity_figures (consumer_id, minute, keep_until) SELECT 1, at, until FROM t),
			b AS (INSERT INTO activity_outbox (aggregatetype, waiting, minute, keep_until) SELECT 'order', 1, at, until FROM t),
			c AS (INSERT INTO activity_messages (consumer_id, message_id, outcome, at, keep_until) SELECT 1, gen_random_uuid(), 'failed', at, until FROM t),
			d AS (INSERT INTO activity_pauses (process_id, number, cause, began_at, keep_until) SELECT gen_random_uuid(), 1, 'gate', at, until FROM t)
			INSERT INTO activity_processes (id, name, started_at, seen_at, keep_until) SELECT gen_random_uuid(), 'old', at, at, until FROM t`, days)
	}

	r := b.recorder(time.Hour)
	r.Failed(t.Context(), subject("evt_1"), errStock)
	require.NoError(t, r.Flush(t.Context()))
	b.cfg.Consumer = pgtype.Int4{}
	require.NoError(t, b.recorder(time.Hour).Flush(t.Context()))

	for _, table := range []string{"figures", "outbox", "messages", "pauses", "processes"} {
		require.Equal(t, "(0,1)", b.text(t, kept+"activity_"+table), table)
	}
	require.Equal(t, "true", b.text(t, `SELECT keep_until BETWEEN at + interval '59 minutes' AND now() + interval '1 hour' FROM activity_messages WHERE consumer_id = 7`))
}

// Hundreds of idle recorders write every 10 s. Only the first write of a minute purges.
func TestWrite_IdleRecorderPurgesOnceAMinute(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	r := b.recorder(time.Hour)
	leavesExpiredRow := func() bool {
		b.exec(t, `INSERT INTO activity_processes (id, name, started_at, seen_at, keep_until) VALUES (gen_random_uuid(), 'old', now(), now(), now())`)
		require.NoError(t, r.write(t.Context(), periodic))
		return b.text(t, `SELECT count(*) FROM activity_processes WHERE name = 'old'`) != "0"
	}

	require.False(t, leavesExpiredRow())
	first, second := leavesExpiredRow(), leavesExpiredRow()
	require.True(t, first || second, "a minute may begin before one of the two")
	r.writer.sampled = r.writer.sampled.Add(-time.Minute)
	require.False(t, leavesExpiredRow(), "in the next minute")
	r.Settled(t.Context(), subject("evt_1"), handler.Processed)
	require.False(t, leavesExpiredRow(), "after a message")
}

func TestWrite_LeavesTheLastConnectionToWorkers(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.cfg.Pool = b.NewPool(t, 2)
	worker, err := b.cfg.Pool.Acquire(t.Context())
	require.NoError(t, err)
	defer worker.Release()
	r := b.recorder(time.Hour)

	r.Settled(t.Context(), subject("evt_1"), handler.Processed)
	require.NoError(t, r.Flush(t.Context()))

	require.Equal(t, "(1,0,0,0,0)", b.text(t, totals))
	require.EqualValues(t, 1, b.cfg.Pool.Stat().AcquireCount())
}

// A write that waited for them would keep its permit from the writes of other schemas.
func TestWrite_WaitsForNoStartChecks(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.cfg.Pool = b.NewPool(t, 1)
	worker, err := b.cfg.Pool.Acquire(t.Context())
	require.NoError(t, err)
	defer worker.Release()
	check, err := primary.SpareOf(b.cfg.Pool, primary.Checks).Acquire(t.Context(), b.Schema)
	require.NoError(t, err)
	defer check.Release()
	r := b.recorder(time.Hour)

	r.Settled(t.Context(), subject("evt_1"), handler.Processed)

	require.NoError(t, r.Flush(t.Context()))
}

func TestWithConnection_SlowWriteGivesWay(t *testing.T) {
	t.Parallel()

	b := setup(t)
	pool := b.NewPool(t, 2)
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()
	calls := 0

	err := connectionsOf(pool).use(ctx, b.Schema, func(writing context.Context, _ *pgx.Conn) error {
		worker, err := pool.Acquire(ctx)
		require.NoError(t, err)
		defer worker.Release()
		calls++
		if calls == 1 {
			<-writing.Done()
			return writing.Err()
		}
		require.EqualValues(t, 1, pool.Stat().AcquiredConns())
		return nil
	})

	require.NoError(t, err)
	require.Equal(t, 2, calls)
}

// All parts of a process write at the same moment. Each opened a temporary connection,
// because the others had filled the pool.
func TestWrite_RecordersOfAPoolTakeTurns(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	others := b.recorder(time.Hour).writer.connections
	for range writesAtOnce {
		others.permits <- struct{}{}
	}
	r := b.recorder(time.Hour)
	before := b.cfg.Pool.Stat().AcquireCount()
	impatient, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()

	require.ErrorIs(t, r.Flush(impatient), context.DeadlineExceeded)
	require.Equal(t, before, b.cfg.Pool.Stat().AcquireCount())

	<-others.permits
	require.NoError(t, r.Flush(t.Context()))
	require.NoError(t, r.Flush(t.Context()), "a write ends its turn")
}

// queue starts n writes, and returns when all wait for a turn. Calling finish frees one turn, and
// returns when they have ended.
func (b *testBundle) queue(t *testing.T, n int) (finish func()) {
	t.Helper()
	shared := connectionsOf(b.cfg.Pool)
	for range writesAtOnce {
		shared.permits <- struct{}{}
	}
	var writes errgroup.Group
	for range n {
		writes.Go(func() error { return b.recorder(time.Hour).Flush(t.Context()) })
	}
	testkit.Await(t, "the waiting writes", func() bool {
		return shared.spare.Users() == n
	})
	return func() {
		<-shared.permits
		require.NoError(t, writes.Wait())
	}
}

// Hundreds of recorders found the pool busy. Each opened a session with cold caches,
// which cost more than its write, and so kept the pool busy.
func TestWrite_QueueSharesTheTemporaryConnection(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	var opened, closed atomic.Int32
	config := b.Pool.Config()
	config.MaxConns = 1
	config.AfterConnect = func(context.Context, *pgx.Conn) error { opened.Add(1); return nil }
	config.BeforeClose = func(*pgx.Conn) { closed.Add(1) }
	b.connect(t, config)
	require.NoError(t, b.cfg.Pool.Ping(t.Context()))

	b.queue(t, 4)()

	require.EqualValues(t, 2, opened.Load(), "the pool's connection, and a temporary one")
	require.EqualValues(t, 1, closed.Load())
}

// In a long queue, each write got its turn just before its deadline, and was cut off.
func TestWrite_HasItsOwnTimeout(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	var end time.Time
	config := b.Pool.Config()
	config.PrepareConn = func(ctx context.Context, _ *pgx.Conn) (bool, error) {
		end, _ = ctx.Deadline()
		return true, nil
	}
	b.connect(t, config)
	finish := b.queue(t, 1)
	turn := time.Now()

	finish()

	require.False(t, end.Before(turn.Add(writeTimeout)))
}

func TestWrite_NeverBypassesAClosedPool(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.cfg.Pool = b.NewPool(t, 1)
	b.cfg.Pool.Close()

	require.Error(t, b.recorder(time.Hour).Flush(t.Context()))
	require.Equal(t, "0", b.text(t, `SELECT count(*) FROM activity_processes`))
}

// On a busy machine, the delay of an answer counted as skew. A history then showed a step before its cause.
func TestSkewOf(t *testing.T) {
	t.Parallel()

	asked, answered := time.UnixMicro(1000), time.UnixMicro(9000)

	require.Zero(t, skewOf(2000, asked, answered))
	require.EqualValues(t, -8500, skewOf(500, asked, answered))
	require.EqualValues(t, 500, skewOf(9500, asked, answered))
}
