package retention_test

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testhook"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// leasedAt returns the time of the latest purge lease of the consumer shipping.
func leasedAt(t *testing.T, b *inboxkit.Bundle) (at time.Time) {
	t.Helper()
	require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT purging_at FROM consumers WHERE name = 'shipping'`).Scan(&at))
	return at
}

// purging returns an inbox that frequently checks whether a purge is due.
func purging(t *testing.T, b *inboxkit.Bundle, pool *pgxpool.Pool, every time.Duration, log *testkit.Log, cfg inbox.Config) *inbox.Inbox {
	t.Helper()
	cfg.Logger = slog.New(slog.NewTextHandler(log, nil))
	in := b.InboxOn(t, pool, "shipping", inboxkit.Effect, cfg)
	testhook.Of(in).PurgeEvery(every, 20*time.Millisecond)
	return in
}

// Run purges expired records while it handles messages, even with a pool of two
// connections. Only one of two processes purges, and a restart does not repeat
// the purge.
func TestRun_Purges(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := inboxkit.SetupQuiet(t)
	b.MakePurgeDue(t)
	const old = 3000
	b.InsertRecords(t, "shipping", "old-", old, "15 days")
	b.InsertRecords(t, "shipping", "young-", 10, "13 days")
	b.InsertRecords(t, "billing", "old-", 10, "15 days")
	log := &testkit.Log{}
	run := func(round int) {
		sources, runs := make([]*inboxkit.Scripted, 2), make([]*inboxkit.Started, 2)
		for i := range runs {
			sources[i] = inboxkit.NewScripted()
			runs[i] = inboxkit.Start(t, purging(t, b, b.NewPool(t, 2), 6*time.Hour, log, inbox.Config{}), sources[i])
		}
		for n := range 50 {
			for i, r := range runs { // the same messages, as after a rebalance
				id := fmt.Sprintf("round-%d-%d", round, n)
				require.NoError(t, r.Sink.Deliver(t.Context(), sources[i].Delivery(inboxkit.Message(id), nil)))
			}
		}
		require.Eventually(t, func() bool { return log.Has("purged old rows", fmt.Sprintf("deleted=%d", old)) }, inboxkit.Deadline, inboxkit.Tick)
		for n := range 50 {
			id := fmt.Sprintf("round-%d-%d", round, n)
			require.Eventually(t, func() bool { return sources[0].Answer(id) == "settled" && sources[1].Answer(id) == "settled" }, inboxkit.Deadline, inboxkit.Tick)
			require.Equal(t, 1, b.Effects(t, id))
		}
		for _, r := range runs {
			r.Stop()
			require.NoError(t, r.Wait(t))
		}
	}

	run(1)
	leased := leasedAt(t, b)
	run(2)
	require.Equal(t, leased, leasedAt(t, b), "a restart does not purge again")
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
	services.Slow(t)

	for _, right := range []string{"DELETE ON processed_messages", "UPDATE (purging_at) ON consumers", "UPDATE (purged_before) ON consumers"} {
		t.Run(right, func(t *testing.T) {
			t.Parallel()

			b := inboxkit.SetupQuiet(t)
			b.MakePurgeDue(t)
			b.InsertRecords(t, "shipping", "old-", 10, "15 days")
			pool := b.AsApplication(t)
			role := pool.Config().ConnConfig.User
			b.Exec(t, `REVOKE `+right+` FROM `+role)
			log := &testkit.Log{}
			src := inboxkit.NewScripted()
			r := inboxkit.Start(t, purging(t, b, pool, time.Millisecond, log, inbox.Config{}), src)

			require.Eventually(t, func() bool {
				return log.Has("level=WARN", "purge not permitted", "42501", "consumer=shipping")
			}, inboxkit.Deadline, inboxkit.Tick)
			require.NoError(t, r.Sink.Deliver(t.Context(), src.Delivery(inboxkit.Message("evt_1"), nil)))
			require.Eventually(t, func() bool { return src.Answer("evt_1") == "settled" }, inboxkit.Deadline, inboxkit.Tick)
			require.Equal(t, 11, b.Count(t, `SELECT count(*) FROM processed_messages`))
			b.Exec(t, `GRANT `+right+` TO `+role)
			require.Eventually(t, func() bool { return log.Has("purged old rows", "deleted=10") }, inboxkit.Deadline, inboxkit.Tick)
			r.Stop()
			require.NoError(t, r.Wait(t))
			require.Len(t, log.Lines("level=WARN"), 1)
		})
	}
}

// A purge ends with Run, even while it waits for a lock.
func TestRun_CancelsPurge(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := inboxkit.SetupQuiet(t)
	b.MakePurgeDue(t)
	b.InsertRecords(t, "shipping", "old-", 10, "15 days")
	tx, err := b.Pool.Begin(t.Context()) // locks the rows to be purged
	require.NoError(t, err)
	defer func() { require.NoError(t, tx.Rollback(context.WithoutCancel(t.Context()))) }()
	_, err = tx.Exec(t.Context(), `SELECT FROM processed_messages FOR UPDATE`)
	require.NoError(t, err)
	r := inboxkit.Start(t, purging(t, b, b.NewPool(t, 5), 6*time.Hour, &testkit.Log{}, inbox.Config{}), inboxkit.NewScripted())
	testkit.AwaitWithin(t, "a purge that waits for the lock", inboxkit.Deadline, func() bool {
		return b.Count(t, `SELECT count(*) FROM pg_stat_activity WHERE application_name = $1 AND wait_event_type = 'Lock'`, b.Schema) > 0
	})

	r.Stop()
	require.NoError(t, r.Wait(t))
}

func TestRun_PurgesDecisions(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, log := inboxkit.SetupQuiet(t), &testkit.Log{}
	b.MakePurgeDue(t)
	b.Exec(t, `INSERT INTO decisions (action, decided_at) VALUES ('replay', now() - interval '2 days'), ('look', now())`)

	r := inboxkit.Start(t, purging(t, b, b.AsApplication(t), 6*time.Hour, log, inbox.Config{Retention: inbox.KeepForever, DecisionRetention: 24 * time.Hour}), inboxkit.NewScripted())

	require.Eventually(t, func() bool { return log.Has("purged old rows", "deleted=1") }, inboxkit.Deadline, inboxkit.Tick)
	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM decisions WHERE action = 'look'`))
	r.Stop()
	require.NoError(t, r.Wait(t))
}

func TestRun_KeepsForever(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := inboxkit.SetupQuiet(t)
	ctx, cancel := context.WithTimeout(t.Context(), inboxkit.Deadline)
	defer cancel()

	testhook.Of(purging(t, b, b.Pool, time.Millisecond, &testkit.Log{}, inbox.Config{Retention: inbox.KeepForever})).Purge(ctx)

	require.NoError(t, ctx.Err(), "the purge loop returns immediately")
}

// A mismatch was replayed on day 13, and the record of its reused id was purged on
// day 15. A copy of the mismatch then took effect again.
func TestPurge_AfterADecisionOnAMismatch(t *testing.T) {
	t.Parallel()

	replay := func(t *testing.T, _ *inboxkit.Bundle, in *inbox.Inbox, id int64) {
		t.Helper()
		inboxkit.RequireReplayed(t, in, id, handler.Processed)
	}
	discard := func(t *testing.T, b *inboxkit.Bundle, _ *inbox.Inbox, id int64) {
		t.Helper()
		require.NoError(t, inboxstore.New(b.Schema).Discard(t.Context(), b.Pool, id, "ann"))
	}
	reopenLater := func(t *testing.T, b *inboxkit.Bundle, in *inbox.Inbox, id int64) {
		t.Helper()
		discard(t, b, in, id)
		b.PassDays(t, 15)
		require.Zero(t, b.PurgeRecords(t))
		require.NoError(t, inboxstore.New(b.Schema).Reopen(t.Context(), b.Pool, id, "ann"))
		replay(t, b, in, id)
	}
	const (
		deleteLetter = `DELETE FROM dead_letters`
		asReleased   = `UPDATE processed_messages SET processed_at = now() - interval '13 days' WHERE message_id = message_id('evt_1')`
	)
	tests := map[string]struct {
		decide  func(*testing.T, *inboxkit.Bundle, *inbox.Inbox, int64)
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

			b := inboxkit.SetupQuiet(t)
			in := b.Inbox(t, inboxkit.Effect, inbox.Config{})
			other := &handler.Message{ID: "evt_1", Payload: []byte("other")}
			inboxkit.RequireOutcome(t, in, inboxkit.Message("evt_1"), handler.Processed)
			inboxkit.RequireOutcome(t, in, other, handler.Mismatch)
			b.PassDays(t, 13)
			tt.decide(t, b, in, b.Letters(t)[0].ID)
			if tt.then != "" {
				b.Exec(t, tt.then)
			}
			b.PassDays(t, 2)
			b.PurgeRecords(t)

			for way, accept := range inboxkit.WaysToAccept() {
				require.Equal(t, handler.Duplicate, accept(t, b, in, other), way)
			}

			require.Equal(t, tt.effects, b.Effects(t, "evt_1"))
			require.Zero(t, b.Count(t, `SELECT count(*) FROM dead_letters WHERE state = 'open'`))
			b.PassDays(t, 13)
			b.PurgeRecords(t)
			require.Zero(t, b.Count(t, `SELECT count(*) FROM processed_messages WHERE message_text = 'evt_1'`), "the retention still ends")
		})
	}
}

// The replay of a mismatch made a call and failed. The purge deleted the call
// although the letter was open, so the next replay could repeat it.
func TestPurge_KeepsTheCallsOfAFailedMismatch(t *testing.T) {
	t.Parallel()

	b := inboxkit.SetupQuiet(t)
	inboxkit.RequireOutcome(t, b.Inbox(t, inboxkit.Effect, inbox.Config{}), inboxkit.Message("evt_1"), handler.Processed)
	in := b.Inbox(t, inboxkit.FailPermanently, inbox.Config{})
	inboxkit.RequireOutcome(t, in, &handler.Message{ID: "evt_1", Payload: []byte("other")}, handler.Mismatch)
	inboxkit.RequireReplayed(t, in, b.Letters(t)[0].ID, handler.Dead)
	b.PassDays(t, 15)

	require.Equal(t, 2, b.PurgeRecords(t), "calls stay as long as their record")
}

// A message with two ids was replayed on day 13, and its alias was purged on day 15.
// A resend with a new property then took effect again, instead of going to an operator.
func TestPurge_KeepsTheAliasOfAReplay(t *testing.T) {
	t.Parallel()
	services.Slow(t)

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

			b := inboxkit.SetupQuiet(t)
			in := b.Inbox(t, inboxkit.Effect, tt.cfg)
			inboxkit.RequireOutcome(t, b.Inbox(t, inboxkit.FailPermanently, tt.cfg), &handler.Message{ID: tt.id, AliasID: "a0"}, handler.Dead)
			b.PassDays(t, 15)
			require.Equal(t, 3, b.PurgeRecords(t), "while the letter is open")
			inboxkit.RequireReplayed(t, in, b.Letters(t)[0].ID, handler.Processed)
			b.PassDays(t, 2)
			require.Equal(t, 3, b.PurgeRecords(t), "after the replay")

			inboxkit.RequireOutcome(t, in, &handler.Message{ID: "a2", AliasID: "a0"}, handler.Dead)

			b.PassDays(t, 13)
			require.Equal(t, 1, b.PurgeRecords(t), "only the new letter's record stays")
		})
	}
}
