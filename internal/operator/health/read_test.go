package health_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/tables/consumerpause"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/scenes"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
	"github.com/semel-go/semel/transports/memory"
)

// read requires that all parts are readable.
func read(t *testing.T, db *pgtest.DB) *health.State {
	t.Helper()
	state := health.NewStore(db.Schema).Read(t.Context(), db.Pool)
	require.Empty(t, state.Unread)
	return state
}

// needed returns the kinds of the concerns that need a person.
func needed(state *health.State) (kinds []health.Kind) {
	for _, c := range health.Judge(state) {
		if c.Severity == health.NeedsPerson {
			kinds = append(kinds, c.Kind)
		}
	}
	return kinds
}

// Each incident was missing from the page, or passed semel check.
func TestRead_Scenes(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, scene := range scenes.All() {
		t.Run(scene.Name, func(t *testing.T) {
			t.Parallel()

			db := pgtest.New(t)
			scene.Stage(t, db)

			state := read(t, db)

			require.Equal(t, scene.Kinds, needed(state))
			for _, text := range scene.Shows {
				require.Contains(t, fmt.Sprint(health.Judge(state)), text)
			}
		})
	}
}

// Failures escalate with each feature that changes how they are stored.
func TestRead_FailingVariants(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	failure := errors.New("no carrier")
	all := func(*handler.Message) error { return failure }
	only := func(err error) func(*handler.Message) error {
		return func(msg *handler.Message) error {
			if msg.ID == "evt-1" {
				return err
			}
			return nil
		}
	}
	tests := []struct {
		name     string
		cfg      inbox.Config
		handle   func(*handler.Message) error
		messages int

		// failed is a condition on a stored message that has failed often enough.
		failed string
	}{
		{"UnknownType", inbox.Config{Ordering: inbox.ViaInbox}, only(handler.Permanent(handler.ErrUnknownType)), 30, "errors IS NOT NULL AND attempts = 0"},
		{"LongDelays", inbox.Config{QuickAttempts: 2, Retry: inbox.Retry{Delay: time.Hour, MaxDelay: time.Hour}}, all, 3, "attempts >= 2"},
		{"LowTraffic", inbox.Config{}, all, 1, "attempts >= 3"},
		{"Strict", inbox.Config{Ordering: inbox.Strict}, all, 5, "attempts >= 3"},
		{"ViaInbox", inbox.Config{Ordering: inbox.ViaInbox}, all, 5, "attempts >= 3"},
		{"Batches", inbox.Config{MaxBatch: 8}, all, 16, "attempts >= 3"},
		{"RareType", inbox.Config{}, only(failure), 100, "attempts >= 4"},
	}
	for _, tt := range services.Sample(tests, 3) {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			scenes.Deliver(t, scenes.NewInbox(t, b.DB, tt.cfg, tt.handle), scenes.Orders(tt.messages)...)
			testkit.Await(t, "only failed messages", func() bool {
				return b.Count(t, `SELECT count(*) FROM inbox_messages WHERE (`+tt.failed+`) IS NOT TRUE`) == 0
			})

			scenes.AgeFailures(t, b.DB, 3*time.Minute)
			b.Exec(t, `UPDATE inbox_messages SET last_failed_at = now() WHERE attempts >= 4`) // short delays repeat it meanwhile

			require.Equal(t, []health.Kind{health.Failing}, needed(read(t, b.DB)))
		})
	}
}

// Each order asked once to wait for half an hour. semel check then advised rolling the deploy back.
func TestRead_RequestedWaitNeedsNoPerson(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	in := scenes.NewInbox(t, b.DB, inbox.Config{}, func(*handler.Message) error { return handler.RetryAfter(30*time.Minute, errors.New("not paid yet")) })
	scenes.Deliver(t, in, scenes.Orders(20)...)
	testkit.Await(t, "the waits", func() bool { return b.Count(t, `SELECT count(*) FROM inbox_messages`) == 20 })
	require.NoError(t, in.FlushActivity(t.Context()))
	scenes.AgeFailures(t, b.DB, 10*time.Minute)

	state := read(t, b.DB)

	require.Empty(t, needed(state))
	require.NotEmpty(t, state.Consumers[0].Minutes)
	for _, m := range state.Consumers[0].Minutes {
		require.Zero(t, m.FailedAttempts, "some such minutes would be a streak of failures")
	}

	b.Exec(t, `UPDATE inbox_messages SET attempts = 2, last_failed_at = now()`)
	require.Equal(t, []health.Kind{health.Failing}, needed(read(t, b.DB)), "the second wait")
}

// More timers than any count reads must raise no concern, and hide none.
func TestRead_BesideTimers(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.Exec(t, `INSERT INTO consumers (id, name) VALUES (consumer_id('expiry'), 'expiry');
		INSERT INTO timers (consumer_id, message_id, message_text, set_at, due_at)
		SELECT consumer_id('expiry'), gen_random_uuid(), n, now() - interval '1 day', now() + interval '1 day' FROM generate_series(1, 200) AS n`)
	read := func() *health.State { return health.NewStore(b.Schema).WithLimit(100).Read(t.Context(), b.Pool) }

	state := read()
	require.Empty(t, health.Judge(state))
	require.Empty(t, state.Truncated)
	require.Equal(t, health.Count{N: 100, AtLeast: true}, state.Consumers[0].Scheduled)
	require.Zero(t, state.Backlog(state.Consumers[0]).N)

	b.Exec(t, `INSERT INTO inbox_messages (consumer_id, message_id, ready_at, attempts, first_failed_at, last_failed_at, errors)
		VALUES (consumer_id('expiry'), gen_random_uuid(), now() + interval '1 hour', 5, now() - interval '1 hour', now(), '{bad}')`)
	require.Equal(t, []health.Kind{health.Failing}, needed(read()))

	b.Exec(t, `DELETE FROM inbox_messages; UPDATE timers SET due_at = now() - interval '1 hour' WHERE message_text = '1'`)
	require.Equal(t, []health.Kind{health.NoWorker}, needed(read()), "no worker takes a due timer")

	b.Exec(t, `UPDATE consumers SET retired_at = now() - interval '2 hours'`)
	require.Equal(t, []health.Kind{health.NoWorker}, needed(read()), "a renamed consumer leaves such timers")
}

// Handlers that time out keep all workers in quick attempts, so no message is stored.
func TestRead_ErrorOfFailuresThatAreNeverStored(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.Exec(t, `
		INSERT INTO consumers (id, name) VALUES (7, 'shipping');
		INSERT INTO activity_figures (consumer_id, minute, failed)
		SELECT 7, date_trunc('minute', now()) - n * interval '1 min', 4 FROM generate_series(0, 5) AS n;
		INSERT INTO activity_messages (consumer_id, message_id, at, keep_until, outcome, error)
		SELECT id, gen_random_uuid(), now(), now() + n * interval '1 s', 'failed', error
		FROM (VALUES (7, 1, 'an earlier error'), (7, 2, 'handler timeout'), (8, 3, 'of another consumer')) AS v (id, n, error)`)

	require.Equal(t, "handler timeout", health.Judge(read(t, b.DB))[0].Error)
}

// The last messages of a short outage wait in long delays, while the later ones are handled.
func TestRead_EndedFailuresNeedNoPerson(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.Exec(t, `
		INSERT INTO consumers (id, name) VALUES (7, 'shipping');
		INSERT INTO activity_figures (consumer_id, minute, handled) VALUES (7, date_trunc('minute', now()), 60);
		INSERT INTO inbox_messages (consumer_id, message_id, ready_at, attempts, first_failed_at, last_failed_at, errors)
		VALUES (7, gen_random_uuid(), now() + interval '1 h', 12, now() - interval '4 min', now() - interval '3 min', '{refused}')`)
	require.Empty(t, needed(read(t, b.DB)))

	b.Exec(t, `UPDATE inbox_messages SET last_failed_at = now()`)
	require.Equal(t, []health.Kind{health.Failing}, needed(read(t, b.DB)))
}

// A consumer with a wrong address or topic was shown as running, with no message waiting.
func TestRead_SourceIsDown(t *testing.T) {
	t.Parallel()

	b := setup(t)
	source := &downSource{Source: memory.NewSource(memory.NewQueue("orders"))}
	in := scenes.NewInbox(t, b.DB, inbox.Config{}, func(*handler.Message) error { return nil })
	scenes.Run(t, func(ctx context.Context) error { return in.Run(ctx, source) })
	hasOutage := func() bool {
		require.NoError(t, in.FlushActivity(t.Context()))
		return slices.ContainsFunc(health.Judge(read(t, b.DB)), func(c health.Concern) bool { return c.Kind == health.Outage })
	}
	testkit.Await(t, "an outage", hasOutage)

	found := health.Judge(read(t, b.DB))[0]
	require.Equal(t, `"shipping" is waiting for its broker: no such topic: unknown`, fmt.Sprint(found.Summary(), ": ", found.Error, ": ", found.Count))

	source.isBack.Store(true)
	testkit.Await(t, "the end of the outage", func() bool { return !hasOutage() })
}

// downSource is a source without its broker. Afterwards it may only not count.
// It cannot pause: the inbox once asked only a Pauser for its backlog.
type downSource struct {
	handler.Source
	isBack atomic.Bool
}

func (s *downSource) Backlog(context.Context) (map[string]int64, error) {
	if s.isBack.Load() {
		return nil, errors.New("access refused")
	}
	return nil, handler.BrokerDown(errors.New("no such topic"))
}

func setup(t *testing.T) *inboxkit.Bundle {
	t.Helper()
	return &inboxkit.Bundle{DB: pgtest.New(t)}
}

// asRole returns a pool whose role has the grants of one program.
func asRole(t *testing.T, b *inboxkit.Bundle, grants schema.Role) (pool *pgxpool.Pool, role string) {
	t.Helper()
	role = b.Schema + "_" + string(grants)
	var sql strings.Builder
	require.NoError(t, schema.Grants(&sql, b.Schema, grants, role))
	b.Exec(t, `CREATE ROLE `+role+`; GRANT `+role+` TO CURRENT_USER;`+sql.String())
	t.Cleanup(func() {
		_, err := b.Pool.Exec(context.Background(), `DROP OWNED BY `+role+`; DROP ROLE `+role)
		require.NoError(t, err)
	})
	config := b.Pool.Config()
	config.ConnConfig.RuntimeParams["role"] = role
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return pool, role
}

// The warning vanished with the consumer's activity. An older program purges with a
// plain DELETE, and its role may not write the columns that keep the warning.
func TestRead_StoppedOutlastsThePurge(t *testing.T) {
	t.Parallel()

	b := setup(t)
	scenes.StoppedSinceYesterday(t, b.DB)
	before := read(t, b.DB).Consumers[0]
	purger, _ := asRole(t, b, schema.Application)

	_, err := purger.Exec(t.Context(), `DELETE FROM activity_figures; DELETE FROM activity_processes`)
	require.NoError(t, err)

	state := read(t, b.DB)
	after := state.Consumers[0]
	require.Equal(t, []health.Kind{health.Stopped}, needed(state))
	require.Equal(t, before.RanUntil, after.RanUntil)
	require.Equal(t, before.Sample.At, after.Sample.At)
	require.EqualValues(t, 740, after.Sample.Backlog)
}

func TestRetire_RunningAgainIsWatchedAgain(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	store := actions.NewStore(b.Schema)
	scenes.StoppedSinceYesterday(t, b.DB)
	application, _ := asRole(t, b, schema.Application)
	require.ErrorIs(t, store.Retire(t.Context(), application, "billing", "ann"), consumerpause.ErrNoConsumer)
	require.NoError(t, store.Retire(t.Context(), application, scenes.Consumer, "ann"))
	require.Empty(t, needed(read(t, b.DB)))

	stop := scenes.Run(t, scenes.NewInbox(t, b.DB, inbox.Config{}, func(*handler.Message) error { return nil }).Work)
	testkit.Await(t, "a running consumer", func() bool { return read(t, b.DB).Consumers[0].Running })
	require.ErrorIs(t, store.Retire(t.Context(), application, scenes.Consumer, "ben"), actions.ErrRunning)
	stop()
	b.Exec(t, `UPDATE activity_processes SET seen_at = seen_at - interval '1 h'; UPDATE consumers SET retired_at = retired_at - interval '1 h'`)

	require.Equal(t, []health.Kind{health.Stopped}, needed(read(t, b.DB)))
	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM decisions WHERE action = 'retire'`))
}

// A role with the grants of an earlier release cannot read all tables. The other parts still count.
func TestRead_MissingPrivilegeIsUnknown(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	scenes.EveryMessageFails(t, b.DB)
	operator, role := asRole(t, b, schema.Operator)
	store := health.NewStore(b.Schema)
	require.Empty(t, store.Read(t.Context(), operator).Unread)

	b.Exec(t, `REVOKE ALL ON losses, activity_processes FROM `+role)
	state := store.Read(t.Context(), operator)

	require.Equal(t, []health.Kind{health.Failing}, needed(state))
	require.Len(t, state.Unread, 2)
	require.False(t, state.Knows(health.PartLosses))
	require.False(t, state.Knows(health.PartActivity))
	require.Contains(t, health.Judge(state)[1].Action(), "semel migrate grants")
}

// The pool has the default settings, whose prepared statements this pooler would mix up.
func TestRead_BehindAPooler(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.Exec(t, `
		INSERT INTO inbox_messages (consumer_id, message_id, key, key_hash, ready_at, attempts, first_failed_at, errors)
		VALUES (7, gen_random_uuid(), 'a', 1, now() + interval '1 h', 9, now() - interval '1 h', '{failed}'), (7, gen_random_uuid(), 'a', 1, NULL, 0, NULL, NULL);
		INSERT INTO dead_letters (consumer_id, message_id, reason) VALUES (7, gen_random_uuid(), 'permanent');
		INSERT INTO calls (consumer_id, message_id, step, idempotency_key, state) VALUES (7, gen_random_uuid(), 'charge', 'k', 4)`)
	address := b.PgBouncer(t)

	for range 3 {
		config, err := pgxpool.ParseConfig(address)
		require.NoError(t, err)
		config.ConnConfig.DefaultQueryExecMode = pgx.QueryExecModeCacheStatement
		pool, err := pgxpool.NewWithConfig(t.Context(), config)
		require.NoError(t, err)
		t.Cleanup(pool.Close)

		state := health.NewStore(b.Schema).Read(t.Context(), pool)

		require.Empty(t, state.Unread)
		require.ElementsMatch(t, []health.Kind{health.BlockedKeys, health.Failing, health.DeadLetters, health.UnknownCalls}, needed(state))
	}
}

// The status of the outbox also reads the leases of the relays. While those were unreadable,
// no concern showed the quarantined events, and their alert resolved.
func TestRead_EventsAreJudgedWithoutTheirRelays(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.Exec(t, `
		SELECT outbox_write('order', n::text, 'OrderPacked', '{}') FROM generate_series(1, 2) AS n;
		UPDATE outbox SET created_at = now() - interval '1 h', quarantined_at = CASE aggregateid WHEN '1' THEN now() END;
		ALTER TABLE relay_leases RENAME TO gone`)

	state := health.NewStore(b.Schema).Read(t.Context(), b.Pool)

	require.False(t, state.Knows(health.PartEvents))
	require.ElementsMatch(t, []health.Kind{health.Quarantine, health.LateEvents}, needed(state), "a relay may be running")
}
