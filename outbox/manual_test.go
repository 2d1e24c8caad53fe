package outbox_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/tables/outboxpurge"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
)

// Manually written rows can have infinite times and empty or two-dimensional
// arrays. An unreadable row would permanently block all events in the same
// read.
func TestRelay_ManualRows(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.exec(t, `
		INSERT INTO semel.outbox (id, aggregatetype, aggregateid, type, payload, occurred_at, version, header_names, header_values, header_tags)
		VALUES
			(gen_random_uuid(), 'order', 'for ever', 'OrderPaid', '1', 'infinity', 1, NULL, NULL, NULL),
			(gen_random_uuid(), 'order', 'since ever', 'OrderPaid', '2', '-infinity', 1, NULL, NULL, NULL),
			(gen_random_uuid(), 'order', 'no name', 'OrderPaid', '3', NULL, 1, '{NULL,a}', '{"\\x31","\\x32"}', NULL),
			(gen_random_uuid(), 'order', 'two dimensions', 'OrderPaid', '4', NULL, 1, '{{a,b},{c,d}}', '{{"\\x31","\\x32"},{"\\x33",NULL}}', '--'),
			(gen_random_uuid(), 'order', 'nothing in it', 'OrderPaid', '5', NULL, 1, '{}', '{}', ''),
			(gen_random_uuid(), 'order', 'no values', 'OrderPaid', '6', NULL, 1, '{a,b}', NULL, 'SSSS'),
			(gen_random_uuid(), '', '', '', NULL, NULL, NULL, NULL, NULL, NULL)`)
	b.write(t, order("ours", 1))
	p := &recorder{ordered: true}
	relay := b.relay(t, p, outbox.RelayConfig{})

	b.awaitPublished(t, 8)
	relay.stop()

	got := map[string]*handler.Message{}
	for _, m := range p.messages() {
		got[string(m.Key)] = m
	}
	require.Len(t, got, 8)
	for _, key := range []string{"for ever", "since ever"} {
		require.WithinDuration(t, time.Now(), got[key].OccurredAt, deadline, "created_at replaces an infinite time")
	}
	require.Equal(t, handler.Headers{{Name: "", Value: []byte("1")}, {Name: "a", Value: []byte("2")}}, got["no name"].Headers)
	require.Equal(t, handler.Headers{
		{Name: "a", Value: []byte("1")}, {Name: "b", Value: []byte("2")}, {Name: "c", Value: []byte("3")}, {Name: "d"},
	}, got["two dimensions"].Headers)
	require.Empty(t, got["nothing in it"].Headers)
	require.Equal(t, handler.Headers{{Name: "a", Tag: 'S'}, {Name: "b", Tag: 'S'}}, got["no values"].Headers)
	require.Equal(t, "1", string(got["for ever"].Payload))
	require.Nil(t, got[""].Payload)
	require.NotEmpty(t, got["ours"].ID)

	store := outboxstore.New(b.Schema)
	for _, m := range got {
		record, err := store.Load(t.Context(), b.Pool, m.ID)
		require.NoError(t, err)
		require.Equal(t, m.Headers, record.Headers)
	}
	deleted, err := store.Purge(t.Context(), b.Pool, 0, outboxpurge.Config{Archive: outbox.DirectoryArchive(t.TempDir())})
	require.NoError(t, err)
	require.EqualValues(t, 8, deleted)
}

// A manually parked event blocks its aggregate indefinitely. Other aggregates
// continue, and the status shows the waiting event.
func TestRelay_ParkedManually(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.write(t, order("parked", 1))
	b.exec(t, `UPDATE semel.outbox SET next_attempt_at = 'infinity', created_at = '0001-01-01Z'`)
	b.write(t, order("parked", 2), order("free", 1))
	p := &recorder{ordered: true}
	b.relay(t, p, outbox.RelayConfig{})

	b.awaitPublished(t, 1)

	require.Equal(t, "free", string(p.messages()[0].Key))
	status, err := outboxstore.New(b.Schema).Status(t.Context(), b.Pool)
	require.NoError(t, err)
	require.EqualValues(t, 1, status.Total().Waiting)
	records, err := outboxstore.New(b.Schema).List(t.Context(), b.Pool, outboxstore.Filter{State: outboxstore.StateWaiting})
	require.NoError(t, err)
	require.Len(t, records, 1)
	require.Greater(t, status.Total().Oldest, time.Duration(0))
	b.exec(t, `UPDATE semel.outbox SET next_attempt_at = '-infinity' WHERE aggregateid = 'parked' AND version = 1`)
	b.awaitPublished(t, 3)
}

// Events before a parked event are published. Later events wait until it is
// published or discarded.
func TestRelay_ParkedAmongOthers(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, end := range []string{`next_attempt_at = '-infinity'`, `next_attempt_at = NULL`, `discarded_at = now()`} {
		b := setup(t)
		b.write(t, order("a", 1), order("a", 2), order("a", 3), order("a", 4))
		b.exec(t, `UPDATE semel.outbox SET next_attempt_at = 'infinity' WHERE version = 3`)
		p := &recorder{ordered: true}
		b.relay(t, p, outbox.RelayConfig{})

		b.awaitPublished(t, 2)
		b.exec(t, `UPDATE semel.outbox SET `+end+` WHERE version = 3`)

		want := []int64{1, 2, 3, 4}
		if strings.HasPrefix(end, "discarded") {
			want = []int64{1, 2, 4}
		}
		b.awaitPublished(t, len(want))
		var got []int64
		for _, m := range p.messages() {
			got = append(got, m.Version)
		}
		require.Equal(t, want, got, "PROMISE BROKEN: reordered, %s", end)
	}
}

// An event before a parked one meets a partial outage. Its suspension replaced the block
// of the parked event, so the events after that one were published when it ended.
func TestRelay_SuspendedBeforeAParkedEvent(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.write(t, order("other", 1), order("a", 1), order("a", 2), order("a", 3))
	b.exec(t, `UPDATE semel.outbox SET next_attempt_at = 'infinity' WHERE version = 2`)
	var failed atomic.Bool
	p := &recorder{ordered: true, answer: func(_ context.Context, msg *handler.Message) error {
		if string(msg.Key) == "a" && failed.CompareAndSwap(false, true) {
			return handler.BrokerDown(errNo)
		}
		return nil
	}}
	b.relay(t, p, quick())

	require.Eventually(t, func() bool { return len(p.messages()) >= 2 }, deadline, tick)
	b.exec(t, `UPDATE semel.outbox SET next_attempt_at = NULL`)

	b.awaitPublished(t, 4)
	requireOrder(t, p.messages(), 4)
}

// One aggregate has more parked events than fit into a page. The relay must
// still find the other blocked aggregates, or it would reorder their events.
func TestRelay_ManyParkedOfOneAggregate(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.exec(t, `INSERT INTO semel.outbox (id, aggregatetype, aggregateid, type, next_attempt_at)
		SELECT gen_random_uuid(), 'order', 'parked', 'OrderPaid', 'infinity' FROM generate_series(1, 100)`)
	const others = 4
	for n := range others {
		id := fmt.Sprint("other", n)
		b.write(t, order(id, 1), order(id, 2))
	}
	b.exec(t, `UPDATE semel.outbox SET next_attempt_at = now() + interval '1 s' WHERE version = 1`)
	p := &recorder{ordered: true}
	b.relay(t, p, outbox.RelayConfig{MaxBlocked: 10})

	b.awaitPublished(t, 2*others)
	requireOrder(t, p.messages(), 2*others)
}

// A trigger rejects the record of one failed attempt. Other failures are still
// recorded, even with extreme column values.
func TestRelay_FailureThatCannotBeRecorded(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.write(t, order("refused", 1), order("most attempts", 1), order("negative", 1), order("late", 1), order("early", 1), order("plain", 1))
	b.exec(t, `
		UPDATE semel.outbox SET
			attempts = CASE aggregateid WHEN 'most attempts' THEN 2147483647 WHEN 'negative' THEN -2147483648 ELSE 0 END,
			lease_attempts = CASE aggregateid WHEN 'most attempts' THEN 2147483647 WHEN 'negative' THEN -2147483648 ELSE 0 END,
			first_failed_at = CASE aggregateid WHEN 'late' THEN '294276-12-31Z'::timestamptz WHEN 'early' THEN '-infinity' END,
			lease_epoch = 1`)
	b.exec(t, `
		CREATE FUNCTION semel.refuse() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE EXCEPTION ''no''; END';
		CREATE TRIGGER refuse BEFORE UPDATE ON semel.outbox FOR EACH ROW WHEN (new.aggregateid = 'refused') EXECUTE FUNCTION semel.refuse()`)
	relay := b.relay(t, &recorder{ordered: true, answer: func(context.Context, *handler.Message) error {
		return errors.New("no")
	}}, quick())

	recorded := func() int {
		return query[int](t, b, `SELECT count(*)::int FROM semel.outbox WHERE last_error IS NOT NULL`)
	}
	testkit.Await(t, "five recorded failures", func() bool { return recorded() == 5 })
	b.exec(t, `DROP TRIGGER refuse ON semel.outbox`)
	testkit.Await(t, "the record of the refused failure", func() bool { return recorded() == 6 })
	relay.stop()
	require.Equal(t, "quarantined", query[string](t, b, `SELECT state FROM semel.events WHERE aggregateid = 'early'`))
}

// A publisher that changes a message's id does not affect which row is updated.
func TestRelay_PublisherWritesToTheMessage(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.write(t, order("a", 1))
	relay := b.relay(t, &recorder{ordered: true, answer: func(_ context.Context, msg *handler.Message) error {
		msg.ID = "changed"
		return handler.Permanent(errors.New("no"))
	}}, quick())

	require.Eventually(t, func() bool { return relay.Stats().Kinds["order"].Quarantined == 1 }, deadline, tick)
	b.awaitStates(t, "a", "quarantined")
}

// An operator resets the lease epochs, and makes a dead relay and its lease never
// expire.
func TestRelay_LeasesEditedManually(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.exec(t, `
		INSERT INTO semel.relays (id, name, alive_until, started_at) VALUES ('00000000-0000-7000-8000-000000000001', 'dead', 'infinity', '-infinity');
		UPDATE semel.relay_leases SET owner = '00000000-0000-7000-8000-000000000002', expires_at = 'infinity' WHERE lo = 0`)
	status, err := outboxstore.New(b.Schema).Status(t.Context(), b.Pool)
	require.NoError(t, err)
	require.GreaterOrEqual(t, status.UnownedShards, 256)
	cfg := quick()
	cfg.Lease = 3 * time.Second
	relay := b.relay(t, &recorder{ordered: true}, cfg)
	testkit.Await(t, "a known owner for each lease", func() bool {
		return query[int](t, b, `SELECT count(*)::int FROM semel.relay_leases WHERE owner IN (SELECT id FROM semel.relays)`) == 64
	})

	b.exec(t, `UPDATE semel.relay_leases SET epoch = 0`)
	const events = 100
	for n := range events {
		b.write(t, order(fmt.Sprint(n), 1))
	}

	b.awaitPublished(t, events)
	relay.stop()
}

// The tables were restored or replicated without their sequences. The relay
// refuses to start, because it would miss events.
func TestRelay_SequenceBehind(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.write(t, order("a", 1), order("a", 2))
	b.exec(t, `SELECT setval('outbox_seq_seq', 1)`)
	relay, err := outbox.NewRelay(b.Pool, &recorder{}, outbox.RelayConfig{Schema: b.Schema})
	require.NoError(t, err)

	err = relay.Run(t.Context())

	require.ErrorContains(t, err, "the sequence of the outbox is at 1, but a pending event has seq 2")
	_, repair, found := strings.Cut(err.Error(), "and run ")
	require.True(t, found)
	b.exec(t, repair)
	p := &recorder{ordered: true}
	b.relay(t, p, outbox.RelayConfig{})
	b.awaitPublished(t, 2)
}

// An idle transaction locks two events. The results of all other events are
// recorded, and no event is published twice.
func TestRelay_LockedRows(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, done := range []outbox.Done{outbox.Mark, outbox.Delete} {
		b := setup(t)
		const free = 50
		b.write(t, order("good locked", 1), order("bad locked", 1))
		for n := range free {
			b.write(t, order(fmt.Sprint("good", n), 1), order(fmt.Sprint("bad", n), 1))
		}
		idleTx := b.begin(t)
		_, err := idleTx.Exec(t.Context(), `SELECT FROM outbox WHERE aggregateid LIKE '% locked' FOR UPDATE`)
		require.NoError(t, err)
		p := &recorder{ordered: true, answer: func(_ context.Context, msg *handler.Message) error {
			if strings.HasPrefix(string(msg.Key), "bad") {
				return handler.Permanent(errors.New("no"))
			}
			return nil
		}}
		cfg := quick()
		cfg.Done, cfg.StatementTimeout = done, 2*deadline // waiting for the timeout fails the test
		relay := b.relay(t, p, cfg)
		recorded := func(good, bad int64) func() bool {
			return func() bool {
				k := relay.Stats().Kinds["order"]
				return k.Sent == good && k.Quarantined == bad
			}
		}

		require.Eventually(t, recorded(free, free), deadline, tick)
		require.NoError(t, idleTx.Rollback(t.Context()))
		require.Eventually(t, recorded(free+1, free+1), deadline, tick)
		relay.stop()
		require.Len(t, p.messages(), free+1)
		require.Zero(t, relay.Stats().Stale)
	}
}

// An event's row is locked while its shard moves to another relay. The handover
// proceeds, and the next owner publishes the event again under the same id.
func TestRelay_LockedRowDuringHandover(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, answer := range []error{nil, errNo} {
		b := setup(t)
		// The second relay gets the upper half of the shards.
		id := query[string](t, b, `SELECT n::text FROM generate_series(1, 1000) AS n WHERE shard('order', n::text) >= 128 LIMIT 1`)
		b.write(t, order(id, 1))
		idleTx := b.begin(t)
		_, err := idleTx.Exec(t.Context(), `SELECT FROM outbox FOR UPDATE`)
		require.NoError(t, err)
		var asked atomic.Int64
		first := b.relay(t, &recorder{ordered: true, answer: func(context.Context, *handler.Message) error {
			asked.Add(1)
			return answer
		}}, quick())
		require.Eventually(t, func() bool { return asked.Load() > 0 }, deadline, tick)

		second := b.relay(t, &recorder{ordered: true}, quick())

		testkit.Await(t, "two relays that share the shards", func() bool {
			return query[bool](t, b, `SELECT count(*) = 2 AND max(n) = 32 FROM (SELECT count(*) AS n FROM relay_leases GROUP BY owner) AS o`)
		})
		require.EqualValues(t, 1, first.Stats().Stale)
		require.NoError(t, idleTx.Rollback(t.Context()))
		require.Eventually(t, func() bool { return second.Stats().Kinds["order"].Sent == 1 }, deadline, tick)
		first.stop()
		second.stop()
	}
}
