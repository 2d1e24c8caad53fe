package systemtest_test

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/postgres/primary"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

// testBundle is a pair whose primary a test freezes. No statement times out there, so only
// the watch can end a wait. A busy machine can exceed connect_timeout, so each step is retried.
type testBundle struct {
	pair   *pgserver.Pair
	frozen chan struct{}
	log    testkit.Log

	ctx     context.Context // ctx ends the work of the test
	running sync.WaitGroup
	pools   []*pgxpool.Pool
}

func setup(t *testing.T) *testBundle {
	t.Helper()
	services.Linux(t, "freeze a server")
	b := &testBundle{pair: pgserver.StartPair(t, pgserver.PairConfig{}), frozen: make(chan struct{}), ctx: t.Context()}
	first := b.pair.Primary
	t.Cleanup(func() {
		require.NoError(t, first.Kill()) // this ends all waits for it
		b.running.Wait()
		for _, pool := range b.pools {
			pool.Close()
		}
	})
	return b
}

// newPool returns a pool that pings before every use, or never.
func (b *testBundle) newPool(t *testing.T, pings bool) *pgxpool.Pool {
	t.Helper()
	config, err := pgxpool.ParseConfig(b.pair.URL() + "&connect_timeout=1&pool_ping_timeout=1s&pool_max_conns=3")
	require.NoError(t, err)
	config.ShouldPing = func(context.Context, pgxpool.ShouldPingParams) bool { return pings }
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	b.pools = append(b.pools, pool)
	return pool
}

// newInbox returns a consumer that allows one attempt. It has stored one message. Prepare may be nil.
func (b *testBundle) newInbox(t *testing.T, pool *pgxpool.Pool, name string, h, prepare handler.Func) *inbox.Inbox {
	t.Helper()
	cfg := inbox.Config{
		Retry: inbox.Retry{Attempts: 1}, HandlerTimeout: time.Hour, StatementTimeout: time.Hour, OutageMaxDelay: 100 * time.Millisecond,
		Activity: inbox.ActivityOff, Logger: b.log.Logger(slog.LevelInfo),
	}
	if prepare != nil {
		cfg.Prepare = func(ctx context.Context, msg *handler.Message) error { return prepare(ctx, nil, msg) }
	}
	in, err := inbox.New(pool, name, h, cfg)
	require.NoError(t, err)
	testkit.Await(t, "the start of "+name, func() bool {
		_, err := in.Store(t.Context(), &handler.Message{ID: "before " + name})
		return err == nil
	})
	return in
}

// keepTrying repeats f in the background until it succeeds, as a broker or a provider does.
func (b *testBundle) keepTrying(f func(context.Context) error) {
	b.running.Go(func() {
		for f(b.ctx) != nil && b.ctx.Err() == nil {
			time.Sleep(20 * time.Millisecond)
		}
	})
}

func (b *testBundle) freeze(t *testing.T) {
	t.Helper()
	require.NoError(t, b.pair.Primary.Freeze())
	close(b.frozen)
}

func (b *testBundle) awaitFreeze() {
	select {
	case <-b.frozen:
	case <-b.ctx.Done():
	}
}

func acquire(t *testing.T, pool *primary.Pool) (conn *primary.Conn) {
	t.Helper()
	testkit.Await(t, "a connection", func() bool {
		var err error
		conn, err = pool.Acquire(t.Context())
		return err == nil
	})
	return conn
}

func writeEffect(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	_, err := tx.Exec(ctx, `INSERT INTO effects VALUES ($1)`, msg.ID)
	return err
}

// The primary freezes while consumers wait for it, and the standby is promoted.
// Each message gets its one effect on the new primary, without a timeout or a used attempt.
func TestWatch_WorkResumesAfterAFrozenPrimary(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	conn, err := pgx.Connect(t.Context(), b.pair.URL())
	require.NoError(t, err)
	_, err = schema.Up(t.Context(), conn, schema.Default, 0)
	require.NoError(t, errors.Join(err, conn.Close(t.Context())))
	b.pair.Primary.Exec(t, `CREATE TABLE effects (id text)`)
	var reached testkit.Log
	reach := func(name string) {
		_, _ = reached.Write([]byte(name + "\n"))
		b.awaitFreeze()
	}
	process := func(in *inbox.Inbox) {
		b.keepTrying(func(ctx context.Context) error {
			_, err := in.Process(ctx, &handler.Message{ID: in.Consumer()})
			return err
		})
	}

	process(b.newInbox(t, b.newPool(t, false), "statement", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		reach("statement")
		return writeEffect(ctx, tx, msg)
	}, nil))
	process(b.newInbox(t, b.newPool(t, false), "commit", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		defer reach("commit")
		return writeEffect(ctx, tx, msg)
	}, nil))
	ledgerPool := b.newPool(t, false)
	ledger, err := calls.New(ledgerPool, calls.Config{StatementTimeout: time.Hour, Grace: testkit.Timeout})
	require.NoError(t, err)
	process(b.newInbox(t, ledgerPool, "ledger", writeEffect, func(ctx context.Context, _ pgx.Tx, msg *handler.Message) error {
		_, err := ledger.Do(ctx, msg, "pay", func(context.Context, string) ([]byte, error) {
			reach("ledger")
			return nil, nil
		}, calls.Options{Timeout: time.Hour, KeyTTL: 24 * time.Hour})
		return err
	}))
	storing := b.newInbox(t, b.newPool(t, false), "store", writeEffect, nil)
	b.keepTrying(b.newInbox(t, b.newPool(t, false), "store", writeEffect, nil).Work)
	b.keepTrying(b.newInbox(t, b.newPool(t, true), "idle", writeEffect, nil).Work)
	b.pair.Primary.Await(t, `SELECT count(*) = 2 FROM effects WHERE id LIKE 'before %'`)
	testkit.Await(t, "three messages in progress", func() bool { return reached.Has("statement") && reached.Has("commit") && reached.Has("ledger") })
	b.pair.AwaitReplay(t)

	b.freeze(t)
	b.keepTrying(func(ctx context.Context) error {
		_, err := storing.Store(ctx, &handler.Message{ID: "store"})
		return err
	})
	testkit.Await(t, "an outage of the idle consumer", func() bool { return b.log.Has("database unavailable", "consumer=idle") })
	b.pair.Promote(t)

	effects := func() []string {
		return pgserver.Query[[]string](t, b.pair.Primary, `SELECT array_agg(id ORDER BY id) FROM effects WHERE id NOT LIKE 'before %'`)
	}
	testkit.Await(t, "four effects", func() bool { return len(effects()) >= 4 })
	require.Equal(t, []string{"commit", "ledger", "statement", "store"}, effects())
	testkit.Await(t, "the end of that outage", func() bool { return b.log.Has("database recovered", "consumer=idle") })
}

// The primary freezes and later continues, and no standby takes its place.
// Lost and idle connections free their places, but a transaction in progress is not given up.
func TestWatch_SilentPrimaryWithoutSuccessor(t *testing.T) {
	t.Parallel()
	services.Long(t)

	b := setup(t)
	pool := primary.Watch(b.newPool(t, false))
	patient, lost, idle := acquire(t, pool), acquire(t, pool), acquire(t, pool)
	defer patient.Release()
	idle.Release()
	b.freeze(t)

	require.NoError(t, lost.Conn().PgConn().Conn().SetReadDeadline(time.Now()))
	require.Error(t, lost.Ping(context.Background()))
	lost.Release()
	require.LessOrEqual(t, pool.Stat().TotalConns(), int32(2), "pgx keeps the place while it cancels the statement")
	testkit.Await(t, "a silent server without idle connections", func() bool {
		return errors.Is(patient.Explain(context.Canceled), primary.ErrSilent) && pool.Stat().TotalConns() == 1
	})
	b.pair.Primary.Thaw()

	require.NoError(t, patient.Ping(t.Context()))
}

// A pool from pgxpool.New2 does not show its parsed connection string, so the watch was off.
// A statement then waited for the frozen primary although the standby had taken its place.
func TestWatch_New2LeavesAFrozenPrimary(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	original, err := pgxpool.New2(t.Context(), b.pair.URL()+"&connect_timeout=2&pool_ping_timeout=1s", pgxpool.Options{})
	require.NoError(t, err)
	b.pools = append(b.pools, original)
	pool := primary.Watch(original)
	conn := acquire(t, pool)
	defer conn.Release()
	b.freeze(t)
	b.pair.Promote(t)
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()

	err = conn.Ping(ctx)

	require.NoError(t, ctx.Err())
	require.ErrorIs(t, conn.Explain(err), primary.ErrSilent)
	testkit.Await(t, "the new primary", func() bool { return pool.RequireWritable(t.Context()) == nil })
}
