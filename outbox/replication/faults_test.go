package replication_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/commitlog"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
)

// during runs a fault while writers commit events, and waits until the relay follows
// the log again. Writers ignore errors, because the server may be unavailable.
func (b *testBundle) during(t *testing.T, relay *running, fault func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var writers sync.WaitGroup
	defer writers.Wait()
	defer cancel()
	var committed atomic.Int64
	for range 3 {
		writers.Go(func() {
			pace := time.NewTicker(tick)
			defer pace.Stop()
			for ; ctx.Err() == nil; <-pace.C {
				if b.writeLocked(context.WithoutCancel(ctx), fmt.Sprint(rand.IntN(5))) == nil {
					committed.Add(1)
				}
			}
		})
	}
	awaitTraffic := func() {
		commits, fromLog := committed.Load(), relay.Stats().FromLog
		require.Eventually(t, func() bool { return committed.Load() > commits+50 && relay.Stats().FromLog > fromLog+50 }, deadline, tick)
	}
	awaitTraffic()
	sessions := strings.Count(relay.logged(), "relay is streaming the WAL")
	fault()
	require.Eventually(t, func() bool { return strings.Count(relay.logged(), "relay is streaming the WAL") > sessions }, deadline, tick, "no new slot")
	awaitTraffic()
}

func (b *testBundle) writeLocked(ctx context.Context, aggregate string) error {
	ctx, cancel := context.WithTimeout(ctx, deadline)
	defer cancel()
	return pgx.BeginFunc(ctx, b.pool, func(tx pgx.Tx) error {
		if err := outbox.Lock(ctx, tx, "order", aggregate); err != nil {
			return err
		}
		return outbox.Write(ctx, tx, order(aggregate), order(aggregate))
	})
}

// An operator drops the slot by ending its connection.
func TestEngine_SlotDropped(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, "")

	b.during(t, b.following(t, neverPolls()), func() {
		b.exec(t, `SELECT pg_terminate_backend(active_pid) FROM pg_replication_slots`)
	})

	b.requirePublishedOnce(t)
}

// An open transaction makes the slot exceed max_slot_wal_keep_size. The relay
// polls, and creates a new slot.
func TestEngine_SlotLost(t *testing.T) {
	t.Parallel()
	services.Long(t)

	b := setup(t, "max_slot_wal_keep_size = 16MB")
	relay := b.following(t, neverPolls())
	slot := query[string](t, b, `SELECT slot_name::text FROM pg_replication_slots`)

	b.during(t, relay, func() {
		open := b.begin(t)
		require.NoError(t, outbox.Write(t.Context(), open, order("open")))
		testkit.AwaitEvery(t, "the loss of the slot", deadline, 10*tick, func() bool {
			b.exec(t, `SELECT pg_switch_wal()`)
			b.exec(t, `CHECKPOINT`)
			return query[bool](t, b, `SELECT count(*) = 0 FROM pg_replication_slots WHERE slot_name = $1::text`, slot)
		})
		require.NoError(t, open.Commit(t.Context()))
	})

	b.requirePublishedOnce(t)
}

// The server shuts down or crashes, and starts again. The relay does not delay the shutdown.
func TestEngine_ServerRestarted(t *testing.T) {
	t.Parallel()
	services.Long(t)

	b := setup(t, "wal_sender_timeout = 0")
	relay := b.following(t, shortLease())

	for _, end := range []func(){b.server.Stop, b.server.Crash} {
		b.during(t, relay, func() {
			end()
			require.NoError(t, b.server.Start(t.Context()))
		})
	}

	events := b.requirePublished(t)
	distinct, _ := b.broker.counts()
	require.Equal(t, events, distinct, "PROMISE BROKEN: phantom events")
}

// The database is restored from a backup under a running relay. Positions in the log,
// transaction ids and seqs are then used again.
func TestEngine_DatabaseRestored(t *testing.T) {
	t.Parallel()
	services.Long(t)

	b := setup(t, "")
	relay := b.following(t, shortLease())
	var backup *pgserver.Server
	b.during(t, relay, func() {
		b.server.Stop()
		backup = copyOf(t, b.server)
		require.NoError(t, b.server.Start(t.Context()))
	})

	b.during(t, relay, func() {
		b.server.Crash()
		require.NoError(t, b.server.Restore(t.Context(), backup))
		require.NoError(t, b.server.Start(t.Context()))
	})

	b.requirePublished(t)
}

// The primary crashes, and its synchronous standby is promoted. The broker gets exactly
// the events that survived. A synchronized slot is neither needed nor used.
func TestEngine_Failover(t *testing.T) {
	t.Parallel()
	services.Long(t)

	for major, synced := range map[int]bool{15: false, 17: true} {
		t.Run(fmt.Sprint("PostgreSQL", major), func(t *testing.T) {
			t.Parallel()

			b, standby := setupWithStandby(t, major, synced)
			relay := b.following(t, shortLease())

			b.during(t, relay, func() {
				b.server.Crash()
				_, err := standby.pool.Exec(t.Context(), `SELECT pg_promote()`)
				require.NoError(t, err)
			})

			events := b.requirePublished(t)
			distinct, _ := b.broker.counts()
			require.Equal(t, events, distinct, "PROMISE BROKEN: phantom events")
			require.Equal(t, 1, query[int](t, standby, `SELECT count(*) FROM pg_replication_slots WHERE active AND starts_with(slot_name, $1)`, commitlog.Publication("semel")))
			require.Equal(t, synced, query[bool](t, standby, `SELECT count(*) = 1 FROM pg_replication_slots WHERE slot_name = 'kept' AND NOT active`))
		})
	}
}

// setupWithStandby returns a bundle whose URL finds the current primary, and its standby.
func setupWithStandby(t *testing.T, major int, synced bool) (b, standby *testBundle) {
	t.Helper()
	bin, err := pgserver.ProgramsOf("../..", major)
	b = &testBundle{server: stoppedServer(t, bin, err), broker: &broker{first: map[string]int{}}}
	standby = &testBundle{server: copyOf(t, b.server)}
	require.NoError(t, b.server.Configure("synchronous_standby_names = 'standby'"))
	require.NoError(t, b.server.Start(t.Context()))
	b.connect(t, b.server.URL())
	b.exec(t, `SELECT pg_create_physical_replication_slot('standby', true)`)
	require.NoError(t, standby.server.StandBy(b.server))
	require.NoError(t, standby.server.Configure("primary_slot_name = 'standby'\nhot_standby_feedback = on"))
	if synced {
		b.exec(t, `SELECT pg_create_logical_replication_slot('kept', 'pgoutput', failover => true)`)
		b.exec(t, `ALTER SYSTEM SET synchronized_standby_slots = 'standby'`)
		b.exec(t, `SELECT pg_reload_conf()`)
		require.NoError(t, standby.server.Configure("sync_replication_slots = on"))
	}
	require.NoError(t, standby.server.Start(t.Context()))
	standby.connect(t, standby.server.URL())
	b.await(t, `SELECT sync_state = 'sync' FROM pg_stat_replication WHERE application_name = 'standby'`)
	if synced {
		standby.await(t, `SELECT synced AND NOT temporary FROM pg_replication_slots WHERE slot_name = 'kept'`)
	}
	both := b.server.Address() + "," + standby.server.Address()
	b.connect(t, strings.Replace(b.server.URL(), b.server.Address(), both, 1)+"&target_session_attrs=read-write")
	return b, standby
}
