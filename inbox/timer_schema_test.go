package inbox_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/codectest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

// A trigger that drops rows must lose no timer, neither when it is set nor when it is due.
func TestTimers_TriggerDropsTheRow(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.Exec(t, `CREATE FUNCTION drop_row() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
		CREATE TRIGGER drops BEFORE INSERT ON timers FOR EACH ROW WHEN (new.message_text = 'never set') EXECUTE FUNCTION drop_row();
		CREATE TRIGGER drops BEFORE INSERT ON inbox_messages FOR EACH ROW WHEN (new.message_text = 'held') EXECUTE FUNCTION drop_row()`)
	require.ErrorContains(t, b.setTimer(t, inbox.Timer{ID: "never set"}), "dropped the timer")
	require.NoError(t, errors.Join(b.setTimer(t, inbox.Timer{ID: "held"}), b.setTimer(t, inbox.Timer{ID: "later"})))
	works(t, b.Inbox(t, effect, inbox.Config{}))
	b.awaitEffect(t, "later")

	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM timers WHERE message_text = 'held'`))
}

// The server refused to move a due timer, and each poll ended with that error. So other stored messages waited too.
func TestTimers_RefusedMoveHoldsUpNoMessage(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, effect, inbox.Config{QuickDelay: time.Hour, QuickMaxDelay: time.Hour, OutageMaxDelay: time.Hour})
	b.Exec(t, `ALTER TABLE inbox_messages ADD CHECK (origin_transport <> 'timer')`)
	require.NoError(t, b.setTimer(t, inbox.Timer{ID: "refused"}))
	_, err := b.Inbox(t, effect, inbox.Config{}).Store(t.Context(), &handler.Message{ID: "stored"})
	require.NoError(t, err)

	works(t, in)

	b.awaitEffect(t, "stored")
}

// A session keeps the plans that it made while the table was empty. Each Set then read all
// timers of its consumer, through the index of due times.
func TestPlans_TimersWithoutStatistics(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const waiting = 3000
	b := setup(t)
	b.Exec(t, `VACUUM ANALYZE timers`)
	tx := b.begin(t)
	change := func(id string) {
		for range 2 {
			require.NoError(t, b.timers().Set(t.Context(), tx, inbox.Timer{ID: id, After: time.Hour}))
			require.NoError(t, b.timers().Set(t.Context(), tx, inbox.Timer{Name: "name " + id, After: time.Hour}))
		}
	}
	rowsRead := func() (n int) {
		require.NoError(t, tx.QueryRow(t.Context(), `SELECT sum(seq_tup_read + idx_tup_fetch) FROM pg_stat_xact_user_tables
			WHERE relid IN ('timers'::regclass, 'processed_messages'::regclass)`).Scan(&n))
		return n
	}
	for i := range 10 {
		change(fmt.Sprint(i))
	}
	_, err := tx.Exec(t.Context(), `INSERT INTO timers (consumer_id, message_id, message_text, due_at)
		SELECT consumer_id('shipping'), gen_random_uuid(), n, now() + interval '1 day' FROM generate_series(1, $1::int) AS n`, waiting)
	require.NoError(t, err)
	before := rowsRead()

	change("beside many")

	require.Less(t, rowsRead()-before, 50)
}

// A consumer handles its messages even if its role has no grant on the timers.
func TestTimers_RoleWithoutTheirTable(t *testing.T) {
	t.Parallel()

	b, log := setup(t), &testkit.Log{}
	role := b.Schema + "_old"
	b.Exec(t, `CREATE ROLE `+role+`; GRANT USAGE ON SCHEMA `+b.Schema+` TO `+role+`;
		GRANT ALL ON ALL TABLES IN SCHEMA `+b.Schema+` TO `+role+`; REVOKE ALL ON timers FROM `+role)
	t.Cleanup(func() {
		_, err := b.Pool.Exec(context.WithoutCancel(t.Context()), `DROP OWNED BY `+role+`; DROP ROLE `+role)
		require.NoError(t, err)
	})
	config := b.Pool.Config()
	config.ConnConfig.RuntimeParams["role"] = role
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	in := b.InboxOn(t, pool, "shipping", effect, inbox.Config{Logger: log.Logger(slog.LevelWarn)})
	_, err = in.Store(t.Context(), message("stored"))
	require.NoError(t, err)

	works(t, in)

	b.awaitEffect(t, "stored")
	testkit.Await(t, "the warning", func() bool { return log.Has("timers cannot be handled") })
	require.Len(t, log.Lines("timers cannot be handled"), 1)
}

// An operator's reads must not grow with the timers. The status counts them in their index.
func TestPlans_OperatorBesideTimers(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, ctx := setup(t), t.Context()
	store := inboxstore.New(b.Schema)
	b.Exec(t, `INSERT INTO timers (consumer_id, message_id, message_text, due_at)
		SELECT consumer_id('shipping'), message_id(n::text), n, now() + n * interval '1 hour' FROM generate_series(1, 10000) AS n`)
	b.Exec(t, `ANALYZE timers`)
	tx := b.begin(t)
	list := func(f inboxstore.Filter) func() error {
		return func() error { _, err := store.List(ctx, tx, f); return err }
	}
	rowsRead := func() (n int) {
		require.NoError(t, tx.QueryRow(ctx, `SELECT seq_tup_read + pg_stat_get_xact_tuples_returned('timers_pkey'::regclass)
			+ pg_stat_get_xact_tuples_returned('timers_seq_idx'::regclass) + pg_stat_get_xact_tuples_returned('timers_consumer_id_due_at_idx'::regclass)
			FROM pg_stat_xact_user_tables WHERE relid = 'timers'::regclass`).Scan(&n))
		return n
	}
	for name, read := range map[string]func() error{
		"All":       list(inboxstore.Filter{}),
		"LastPage":  list(inboxstore.Filter{Consumer: "shipping", After: 1e15 + 9950}),
		"Scheduled": list(inboxstore.Filter{State: inboxstore.StateScheduled}),
		"Ready":     list(inboxstore.Filter{Consumer: "shipping", State: inboxstore.StateReady}),
		"AllReady":  list(inboxstore.Filter{State: inboxstore.StateReady}),
		"Other":     list(inboxstore.Filter{Consumer: "other"}),
		"Load":      func() error { _, err := store.Load(ctx, tx, "shipping", "9000"); return err },
		"LoadSeq":   func() error { _, err := store.LoadSeq(ctx, tx, 1e15+9000); return err },
		"Status":    func() error { _, err := store.StatusUpTo(ctx, tx, 100); return err },
	} {
		for range 7 { // a generic plan may follow the fifth
			before := rowsRead()
			require.NoError(t, read())
			require.Less(t, rowsRead()-before, 300, name)
		}
	}
}

// A way back to an earlier release must lose no timer, and run none early.
func TestTimers_MigrateDown(t *testing.T) {
	t.Parallel()

	b, codec := setup(t), codectest.New("k1")
	at := time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC)
	require.NoError(t, b.timerWay(t, "Pgx", b.timers().WithCodec(codec)).set(inbox.Timer{ID: "a", At: at, Payload: []byte("secret")}))

	_, err := schema.Down(t.Context(), b.Pool, b.Schema, 21)
	require.NoError(t, err)
	_, err = schema.Up(t.Context(), b.Pool, b.Schema, 0)
	require.NoError(t, err)

	whole, err := inboxstore.New(b.Schema).WithCodec(codec).Load(t.Context(), b.Pool, "shipping", "a")
	require.NoError(t, err)
	require.Equal(t, []any{inboxstore.StateDelayed, at, "secret"}, []any{whole.State, whole.ReadyAt, string(whole.Message.Payload)})
}
