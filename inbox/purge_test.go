package inbox_test

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
)

// insertRecords writes n records of handled messages with the given age.
func (b *testBundle) insertRecords(t *testing.T, consumer, prefix string, n int, age string) {
	t.Helper()
	b.Exec(t, `INSERT INTO processed_messages (consumer_id, message_id, message_text, outcome, processed_at)
		SELECT consumer_id($1), message_id($2 || n), $2 || n, 1, clock_timestamp() - $4::text::interval FROM generate_series(1, $3::int) AS n`, consumer, prefix, n, age)
}

// due makes a purge due for the consumer shipping.
func (b *testBundle) due(t *testing.T) {
	t.Helper()
	b.Exec(t, `INSERT INTO consumers (id, name, purging_at) VALUES (consumer_id('shipping'), 'shipping', clock_timestamp() - interval '7 h')
		ON CONFLICT (id) DO UPDATE SET purging_at = excluded.purging_at`)
}

// leasedAt returns the time of the latest purge lease of the consumer shipping.
func (b *testBundle) leasedAt(t *testing.T) (at time.Time) {
	t.Helper()
	require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT purging_at FROM consumers WHERE name = 'shipping'`).Scan(&at))
	return at
}

// purging returns an inbox that frequently checks whether a purge is due.
func (b *testBundle) purging(t *testing.T, pool *pgxpool.Pool, every time.Duration, log *testkit.Log, cfg inbox.Config) *inbox.Inbox {
	t.Helper()
	cfg.Logger = slog.New(slog.NewTextHandler(log, nil))
	in := b.InboxOn(t, pool, "shipping", effect, cfg)
	inbox.PurgeEvery(in, every, 20*time.Millisecond)
	return in
}

// Run purges expired records while it handles messages, even with a pool of two
// connections. Only one of two processes purges, and a restart does not repeat
// the purge.
func TestRun_Purges(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.due(t)
	const old = 3000
	b.insertRecords(t, "shipping", "old-", old, "15 days")
	b.insertRecords(t, "shipping", "young-", 10, "13 days")
	b.insertRecords(t, "billing", "old-", 10, "15 days")
	log := &testkit.Log{}
	run := func(round int) {
		sources, runs := make([]*scripted, 2), make([]*started, 2)
		for i := range runs {
			sources[i] = newScripted()
			runs[i] = start(t, b.purging(t, b.NewPool(t, 2), 6*time.Hour, log, inbox.Config{}), sources[i])
		}
		for n := range 50 {
			for i, r := range runs { // the same messages, as after a rebalance
				id := fmt.Sprintf("round-%d-%d", round, n)
				require.NoError(t, r.sink.Deliver(t.Context(), sources[i].delivery(message(id), nil)))
			}
		}
		require.Eventually(t, func() bool { return log.Has("purged old rows", fmt.Sprintf("deleted=%d", old)) }, deadline, tick)
		for n := range 50 {
			id := fmt.Sprintf("round-%d-%d", round, n)
			require.Eventually(t, func() bool { return sources[0].answer(id) == "settled" && sources[1].answer(id) == "settled" }, deadline, tick)
			require.Equal(t, 1, b.Effects(t, id))
		}
		for _, r := range runs {
			r.stop()
			require.NoError(t, r.wait(t))
		}
	}

	run(1)
	leased := b.leasedAt(t)
	run(2)
	require.Equal(t, leased, b.leasedAt(t), "a restart does not purge again")
	require.Len(t, log.Lines("purged old rows"), 1, "only one process purges")
	require.Empty(t, log.Lines("level=WARN"))
	require.Equal(t, 10, b.Count(t, `SELECT count(*) FROM processed WHERE consumer = 'shipping' AND message LIKE 'young-%'`))
	require.Equal(t, 10, b.Count(t, `SELECT count(*) FROM processed_messages WHERE consumer_id = consumer_id('billing')`), "another consumer's records are kept")
	require.Equal(t, 120, b.Count(t, `SELECT count(*) FROM processed_messages`))
}

// An application without purge privileges warns once and keeps handling
// messages. Another role may do the purging.
func TestRun_MayNotPurge(t *testing.T) {
	t.Parallel()

	for _, right := range []string{"DELETE ON processed_messages", "UPDATE (purging_at) ON consumers", "UPDATE (purged_before) ON consumers"} {
		t.Run(right, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.due(t)
			b.insertRecords(t, "shipping", "old-", 10, "15 days")
			pool := b.asApplication(t)
			role := pool.Config().ConnConfig.User
			b.Exec(t, `REVOKE `+right+` FROM `+role)
			log := &testkit.Log{}
			src := newScripted()
			r := start(t, b.purging(t, pool, time.Millisecond, log, inbox.Config{}), src)

			require.Eventually(t, func() bool {
				return log.Has("level=WARN", "purge not permitted", "42501", "consumer=shipping")
			}, deadline, tick)
			require.NoError(t, r.sink.Deliver(t.Context(), src.delivery(message("evt_1"), nil)))
			require.Eventually(t, func() bool { return src.answer("evt_1") == "settled" }, deadline, tick)
			require.Equal(t, 11, b.Count(t, `SELECT count(*) FROM processed_messages`))
			b.Exec(t, `GRANT `+right+` TO `+role)
			require.Eventually(t, func() bool { return log.Has("purged old rows", "deleted=10") }, deadline, tick)
			r.stop()
			require.NoError(t, r.wait(t))
			require.Len(t, log.Lines("level=WARN"), 1)
		})
	}
}

// A purge ends with Run, even while it waits for a lock.
func TestRun_CancelsPurge(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.due(t)
	b.insertRecords(t, "shipping", "old-", 10, "15 days")
	tx, err := b.Pool.Begin(t.Context()) // locks the rows to be purged
	require.NoError(t, err)
	defer func() { require.NoError(t, tx.Rollback(context.WithoutCancel(t.Context()))) }()
	_, err = tx.Exec(t.Context(), `SELECT FROM processed_messages FOR UPDATE`)
	require.NoError(t, err)
	r := start(t, b.purging(t, b.NewPool(t, 5), 6*time.Hour, &testkit.Log{}, inbox.Config{}), newScripted())
	require.Eventually(t, func() bool {
		return b.Count(t, `SELECT count(*) FROM pg_stat_activity WHERE application_name = $1 AND wait_event_type = 'Lock'`, b.Schema) > 0
	}, deadline, tick, "the purge waits")

	r.stop()
	require.NoError(t, r.wait(t))
}

func TestRun_PurgesDecisions(t *testing.T) {
	t.Parallel()

	b, log := setup(t), &testkit.Log{}
	b.due(t)
	b.Exec(t, `INSERT INTO decisions (action, decided_at) VALUES ('replay', now() - interval '2 days'), ('look', now())`)

	r := start(t, b.purging(t, b.asApplication(t), 6*time.Hour, log, inbox.Config{Retention: inbox.KeepForever, DecisionRetention: 24 * time.Hour}), newScripted())

	require.Eventually(t, func() bool { return log.Has("purged old rows", "deleted=1") }, deadline, tick)
	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM decisions WHERE action = 'look'`))
	r.stop()
	require.NoError(t, r.wait(t))
}

func TestRun_KeepsForever(t *testing.T) {
	t.Parallel()

	b := setup(t)
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()

	inbox.Purges(ctx, b.purging(t, b.Pool, time.Millisecond, &testkit.Log{}, inbox.Config{Retention: inbox.KeepForever}))

	require.NoError(t, ctx.Err(), "the purge loop returns immediately")
}

// pass moves all records and dead letters so many days into the past.
func (b *testBundle) pass(t *testing.T, days int) {
	t.Helper()
	b.Exec(t, `UPDATE processed_messages SET processed_at = processed_at - make_interval(days => $1)`, days)
	b.Exec(t, `UPDATE dead_letters SET resolved_at = resolved_at - make_interval(days => $1)`, days)
}

// purgeRecords purges with the default retention, and returns the number of remaining records.
func (b *testBundle) purgeRecords(t *testing.T) int {
	t.Helper()
	_, err := dedup.NewStore(b.Schema).Purge(t.Context(), b.Pool, 14*day, dedup.PurgeConfig{})
	require.NoError(t, err)
	return b.Count(t, `SELECT count(*) FROM processed_messages`)
}

// A mismatch was replayed on day 13, and the record of its reused id was purged on
// day 15. A copy of the mismatch then took effect again.
func TestPurge_AfterADecisionOnAMismatch(t *testing.T) {
	t.Parallel()

	replay := func(t *testing.T, _ *testBundle, in *inbox.Inbox, id int64) {
		t.Helper()
		requireReplayed(t, in, id, handler.Processed)
	}
	discard := func(t *testing.T, b *testBundle, _ *inbox.Inbox, id int64) {
		t.Helper()
		require.NoError(t, inbox.NewStore(b.Schema).Discard(t.Context(), b.Pool, id, "ann"))
	}
	reopenLater := func(t *testing.T, b *testBundle, in *inbox.Inbox, id int64) {
		t.Helper()
		discard(t, b, in, id)
		b.pass(t, 15)
		require.Zero(t, b.purgeRecords(t))
		require.NoError(t, inbox.NewStore(b.Schema).Reopen(t.Context(), b.Pool, id, "ann"))
		replay(t, b, in, id)
	}
	const (
		deleteLetter = `DELETE FROM dead_letters`
		asReleased   = `UPDATE processed_messages SET processed_at = now() - interval '13 days' WHERE message_id = message_id('evt_1')`
	)
	tests := map[string]struct {
		decide  func(*testing.T, *testBundle, *inbox.Inbox, int64)
		then    string
		effects int
	}{
		"Replay":                  {decide: replay, effects: 2},
		"ReplayAndDeletedLetter":  {decide: replay, then: deleteLetter, effects: 2},
		"ReplayByEarlierRelease":  {decide: replay, then: asReleased, effects: 2},
		"DiscardAndDeletedLetter": {decide: discard, then: deleteLetter, effects: 1},
		"DiscardByEarlierRelease": {decide: discard, then: asReleased, effects: 1},
		"Reopen":                  {decide: reopenLater, effects: 2},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			in := b.Inbox(t, effect, inbox.Config{})
			other := &handler.Message{ID: "evt_1", Payload: []byte("other")}
			requireOutcome(t, in, message("evt_1"), handler.Processed)
			requireOutcome(t, in, other, handler.Mismatch)
			b.pass(t, 13)
			tt.decide(t, b, in, b.Letters(t)[0].ID)
			if tt.then != "" {
				b.Exec(t, tt.then)
			}
			b.pass(t, 2)
			b.purgeRecords(t)

			for way, accept := range waysToAccept() {
				require.Equal(t, handler.Duplicate, accept(t, b, in, other), way)
			}

			require.Equal(t, tt.effects, b.Effects(t, "evt_1"))
			require.Zero(t, b.Count(t, `SELECT count(*) FROM dead_letters WHERE state = 'open'`))
			b.pass(t, 13)
			b.purgeRecords(t)
			require.Zero(t, b.Count(t, `SELECT count(*) FROM processed_messages WHERE message_text = 'evt_1'`), "the retention still ends")
		})
	}
}

// The replay of a mismatch made a call and failed. The purge deleted the call
// although the letter was open, so the next replay could repeat it.
func TestPurge_KeepsTheCallsOfAFailedMismatch(t *testing.T) {
	t.Parallel()

	b := setup(t)
	requireOutcome(t, b.Inbox(t, effect, inbox.Config{}), message("evt_1"), handler.Processed)
	in := b.Inbox(t, failPermanently, inbox.Config{})
	requireOutcome(t, in, &handler.Message{ID: "evt_1", Payload: []byte("other")}, handler.Mismatch)
	requireReplayed(t, in, b.Letters(t)[0].ID, handler.Dead)
	b.pass(t, 15)

	require.Equal(t, 2, b.purgeRecords(t), "calls stay as long as their record")
}

// A message with two ids was replayed on day 13, and its alias was purged on day 15.
// A resend with a new property then took effect again, instead of going to an operator.
func TestPurge_KeepsTheAliasOfAReplay(t *testing.T) {
	t.Parallel()

	prefixed := func(msg *handler.Message) (string, error) { return "shop/" + msg.ID, nil }
	tests := map[string]struct {
		id  string
		cfg inbox.Config
	}{
		"Text":     {id: "a1"},
		"UUID":     {id: "0190a5b2-7c3e-7d10-8f00-0123456789ab"},
		"ConfigID": {id: "a1", cfg: inbox.Config{ID: prefixed}},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			in := b.Inbox(t, effect, tt.cfg)
			requireOutcome(t, b.Inbox(t, failPermanently, tt.cfg), &handler.Message{ID: tt.id, AliasID: "a0"}, handler.Dead)
			b.pass(t, 15)
			require.Equal(t, 3, b.purgeRecords(t), "while the letter is open")
			requireReplayed(t, in, b.Letters(t)[0].ID, handler.Processed)
			b.pass(t, 2)
			require.Equal(t, 3, b.purgeRecords(t), "after the replay")

			requireOutcome(t, in, &handler.Message{ID: "a2", AliasID: "a0"}, handler.Dead)

			b.pass(t, 13)
			require.Equal(t, 1, b.purgeRecords(t), "only the new letter's record stays")
		})
	}
}
