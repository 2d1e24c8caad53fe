package replication_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/outbox/replication"
	"github.com/semel-go/semel/schema"
)

// The tests of this file run relays that poll beside relays that follow the log.

// patient returns settings under which a relay waits in vain for a timeout or a lease's end.
func patient(engine outbox.Engine) outbox.RelayConfig {
	return outbox.RelayConfig{Engine: engine, Poll: 100 * time.Millisecond, StatementTimeout: time.Hour, AttemptTimeout: time.Hour, Lease: 6 * time.Hour}
}

// inDatabase returns an outbox in a new database of a server, which url reaches.
func inDatabase(t *testing.T, server *pgserver.Server, url, name string) *testBundle {
	t.Helper()
	server.Exec(t, `CREATE DATABASE `+name)
	b := &testBundle{broker: &broker{first: map[string]int{}}}
	b.connect(t, strings.Replace(url, "/postgres?", "/"+name+"?", 1))
	_, err := schema.Up(t.Context(), b.pool, schema.Default, 0)
	require.NoError(t, err)
	return b
}

// working starts a relay, and waits until it has published and recorded an event.
func (b *testBundle) working(t *testing.T, cfg outbox.RelayConfig) *running {
	t.Helper()
	relay := b.relay(t, cfg)
	b.publish(t, "first")
	if cfg.Engine != nil {
		b.requireFollows(t, relay)
	}
	b.requirePublished(t)
	return relay
}

// bothEngines runs a relay that polls and one that follows the log, each on its own outbox.
func bothEngines(t *testing.T, server *pgserver.Server, url string) map[*testBundle]*running {
	t.Helper()
	relays := map[*testBundle]*running{}
	for name, engine := range map[string]outbox.Engine{"polling": nil, "following": replication.Engine{}} {
		b := inDatabase(t, server, url, name)
		relays[b] = b.working(t, patient(engine))
	}
	return relays
}

// An event becomes visible while the synchronous standby is unavailable, and the standby
// is then promoted. The relay published that event, although the failover removed its change.
func TestFailover_UnreplicatedEvent(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const (
		ghost  = "0191e2a0-0000-7abc-8000-0123456789ab"
		insert = `INSERT INTO semel.outbox (id, aggregatetype, aggregateid, type, next_attempt_at) VALUES ('` + ghost + `', 'order', '0', 'OrderPaid', `
	)
	ways := []struct {
		name, sql string
		engine    outbox.Engine
		takesOver bool

		*testBundle
		running *running
	}{
		{name: "polled", sql: insert + `NULL)`},
		{name: "announced", sql: insert + `NULL)`, engine: replication.Engine{}},
		{name: "retried", sql: insert + `now())`},
		{name: "inherited", sql: insert + `NULL)`, takesOver: true},
	}
	pair := pgserver.StartPair(t, pgserver.PairConfig{})
	for i := range ways {
		way := &ways[i]
		// A local commit is like one whose wait was interrupted. It also keeps the relay's own writes going.
		way.testBundle = inDatabase(t, pair.Primary, pair.URL()+"&synchronous_commit=local", way.name)
		way.running = way.working(t, patient(way.engine))
		if way.takesOver {
			way.running.stop()
		}
	}
	pair.AwaitReplay(t)
	pair.Standby.Stop()

	for _, way := range ways {
		way.exec(t, way.sql)
		if way.takesOver {
			way.running = way.relay(t, patient(nil))
		}
		const waiters = ` FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND datname = current_database()`
		isPublished := func() bool { return way.broker.position(ghost) > 0 }
		testkit.Await(t, "a publication or a wait for the standby", func() bool { return isPublished() || query[bool](t, way.testBundle, `SELECT count(*) > 0`+waiters) })

		// A cancelled wait proves nothing either.
		testkit.Await(t, "a publication or a cancelled wait", func() bool {
			way.exec(t, `SELECT pg_cancel_backend(pid)`+waiters)
			return isPublished() || strings.Contains(way.running.logged(), "standby was cancelled")
		})
	}
	pair.Failover(t)

	for _, way := range ways {
		way.pool.Reset()
		way.exec(t, insertMany, 30)
		way.requirePublished(t)
		require.Zero(t, way.broker.position(ghost), "PROMISE BROKEN: the relay published a %s event that no standby had", way.name)
	}
}

// The commit that waits for the standby is in the log too. It must not wake the relay again.
func TestFailover_IdleWithAStandby(t *testing.T) {
	t.Parallel()
	services.Long(t)

	pair := pgserver.StartPair(t, pgserver.PairConfig{})
	for b := range bothEngines(t, pair.Primary, pair.URL()) {
		const nextXID = `SELECT pg_snapshot_xmax(pg_current_snapshot())::text`
		b.publish(t, "last")

		testkit.Await(t, "an idle relay that commits nothing", func() bool {
			before := query[string](t, b, nextXID)
			b.exec(t, `SELECT pg_sleep(1)`) // ten polls
			return query[string](t, b, nextXID) == before
		})
	}
}

// The old primary turns read-only and keeps its connections. The relay went on
// reading there, and published nothing until it was restarted.
func TestFailover_OldPrimaryReadOnly(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	pair := pgserver.StartPair(t, pgserver.PairConfig{})
	relays := bothEngines(t, pair.Primary, pair.URL())

	pair.Primary.Exec(t, `ALTER SYSTEM SET default_transaction_read_only = on`)
	pair.Primary.Exec(t, `SELECT pg_reload_conf()`)
	pair.Primary.Await(t, `SELECT current_setting('transaction_read_only') = 'on'`)
	pair.Promote(t)

	for b, relay := range relays {
		b.pool.Reset()
		b.exec(t, insertMany, 300)
		b.requirePublished(t)
		if strings.Contains(b.url, "following") {
			b.requireFollows(t, relay)
		}
	}
}

// One name still leads to the old primary, which is back as a standby. The relay
// read there, although a standby lists no open writers and so cannot keep the order.
func TestFailover_NameLeadsToAStandby(t *testing.T) {
	t.Parallel()
	services.Long(t)

	pair := pgserver.StartPair(t, pgserver.PairConfig{})
	relays := bothEngines(t, pair.Primary, pair.Primary.URL())
	old := pair.Primary.Address()

	pair.Primary.Stop()
	pair.Promote(t)
	pair.Follow(t)

	for b, relay := range relays {
		before, _ := b.broker.counts()
		b.connect(t, strings.Replace(b.url, old, pair.Primary.Address(), 1))
		b.exec(t, insertMany, 300)
		pair.AwaitReplay(t)
		dials := relay.dials()
		require.Eventually(t, func() bool {
			published, _ := b.broker.counts()
			return published > before || relay.dials() > dials+20
		}, deadline, tick)
		published, _ := b.broker.counts()
		require.Equal(t, before, published, "PROMISE BROKEN: the relay published what it read on a standby")

		relay.redirect(pair.Primary.Address())

		b.requirePublished(t)
	}
}

// The primary freezes, and its standby is promoted. The relay waited for the timeouts
// of its statements, and then for the pool to give up their connections.
func TestFailover_OldPrimarySilent(t *testing.T) {
	t.Parallel()
	services.Long(t)
	services.Linux(t, "freeze a server")

	pair := pgserver.StartPair(t, pgserver.PairConfig{})
	relays := bothEngines(t, pair.Primary, pair.URL()+"&connect_timeout=2&pool_ping_timeout=2s")
	frozen := pair.Primary
	defer func() { require.NoError(t, frozen.Kill()) }()

	require.NoError(t, frozen.Freeze())
	pair.Promote(t)

	for b := range relays {
		b.connect(t, strings.Replace(b.url, frozen.Address()+",", "", 1))
		b.exec(t, insertMany, 300)
		b.requirePublished(t)
	}
}

// restorable is a relay on a server whose sequence can go back to the start.
type restorable struct {
	*testBundle
	running *running
	backup  *pgserver.Server
}

func setupRestorable(t *testing.T, engine outbox.Engine) restorable {
	t.Helper()
	b := setup(t, "")
	relay := b.relay(t, patient(engine))
	b.await(t, `SELECT bool_and(owner IS NOT NULL) FROM semel.relay_leases`)
	b.server.Stop()
	backup := copyOf(t, b.server)
	require.NoError(t, b.server.Start(t.Context()))
	b.pool.Reset()
	return restorable{testBundle: b, running: relay, backup: backup}
}

func (b restorable) restore(t *testing.T) {
	t.Helper()
	b.server.Crash()
	require.NoError(t, b.server.Restore(t.Context(), b.backup))
	require.NoError(t, b.server.Start(t.Context()))
	b.pool.Reset()
}

// lowerSequence loses the events without a restart, as a crashed backend does with unflushed commits.
func (b restorable) lowerSequence(t *testing.T) {
	t.Helper()
	b.exec(t, `DELETE FROM semel.outbox; SELECT setval('semel.outbox_seq_seq', 1, false)`)
}

// The sequence goes back while the broker is unavailable, and writers pass its old value
// before the relay reconnects. The relay read on from its position, and skipped the first events.
func TestFailover_SequencePassesTheReader(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name   string
		engine outbox.Engine
		goBack func(restorable, *testing.T)
	}{
		{name: "Restored", goBack: restorable.restore},
		{name: "Lowered", goBack: restorable.lowerSequence},
		{name: "RestoredOnTheLog", goBack: restorable.restore, engine: replication.Engine{}},
	}
	for _, tt := range services.Sample(tests, 2) {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setupRestorable(t, tt.engine)
			b.exec(t, insertMany, 50)
			b.requirePublished(t)
			b.broker.answerWith(func(*handler.Message) error { return handler.BrokerDown(errors.New("away")) })
			b.write(t, "0")
			b.running.awaitLog(t, "relay could not publish")
			failures := strings.Count(b.running.logged(), "relay cannot read")
			reconnect := b.running.disconnect()
			require.Eventually(t, func() bool { return strings.Count(b.running.logged(), "relay cannot read") > failures }, deadline, tick)

			tt.goBack(b, t)
			b.exec(t, insertMany, 100)
			reads := b.running.recoveries()
			reconnect()
			require.Eventually(t, func() bool { return b.running.recoveries() > reads }, deadline, tick)
			b.broker.answerWith(nil)

			b.requirePublished(t)
		})
	}
}

// A restore reuses the seq of an event that the relay is still sending. The relay
// took the new event for that one, and published its successor first.
func TestFailover_SeqOfAnEventInMemory(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupRestorable(t, nil)
	sending, confirm := make(chan struct{}), make(chan struct{})
	lost := order("lost")
	b.broker.answerWith(func(msg *handler.Message) error {
		if msg.ID == lost.ID {
			close(sending)
			select {
			case <-confirm:
			case <-t.Context().Done():
			}
		}
		return nil
	})
	require.NoError(t, pgx.BeginFunc(t.Context(), b.pool, func(tx pgx.Tx) error { return outbox.Write(t.Context(), tx, lost) }))
	<-sending

	reads := b.running.recoveries()
	reconnect := b.running.disconnect()
	b.restore(t)
	b.write(t, "new")
	b.write(t, "new")
	reconnect()
	require.Eventually(t, func() bool { return b.running.recoveries() > reads }, deadline, tick)
	close(confirm)

	require.Equal(t, 2, b.requirePublished(t))
}
