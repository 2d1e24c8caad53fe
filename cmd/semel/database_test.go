package main_test

import (
	"context"
	"log/slog"
	"net/url"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
)

// withSettings returns the schema of db behind connections with these name=value pairs.
func withSettings(t *testing.T, db *pgtest.DB, settings string) *pgtest.DB {
	t.Helper()
	other := &pgtest.DB{Schema: db.Schema, URL: db.URL + " " + settings}
	if u, err := url.Parse(db.URL); err == nil && u.Scheme != "" {
		other.URL = db.URL + "&" + strings.ReplaceAll(settings, " ", "&")
	}
	other.Pool = other.NewPool(t, 6)
	return other
}

// nonstandardStrings returns the setting for old string literals. It is empty from PostgreSQL 19 on, which refuses it.
func nonstandardStrings(t *testing.T, db *pgtest.DB) string {
	t.Helper()
	var version int
	require.NoError(t, db.Pool.QueryRow(t.Context(), `SELECT current_setting('server_version_num')::int`).Scan(&version))
	if version >= 190000 {
		return ""
	}
	return " standard_conforming_strings=off"
}

// With a German date style nothing started, and other output settings left messages unhandled.
// A message passes the inbox, the dead letters, the ledger, the relay and the archive unchanged, in every query mode.
func TestSessionSettings(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for mode, settings := range map[string]string{
		"cache_statement": "DateStyle=German IntervalStyle=sql_standard client_encoding=LATIN1",
		"cache_describe":  "DateStyle=Postgres,MDY IntervalStyle=postgres_verbose",
		"describe_exec":   "DateStyle=SQL,MDY TimeZone=Pacific/Chatham",
		"exec":            "DateStyle=SQL,DMY IntervalStyle=iso_8601 TimeZone=Asia/Kolkata",
		"simple_protocol": "DateStyle=German IntervalStyle=sql_standard TimeZone=America/St_Johns",
	} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()

			s := newShop(t)
			if mode == "exec" {
				settings += nonstandardStrings(t, s.db)
			}
			db := withSettings(t, s.db, settings+" bytea_output=escape extra_float_digits=-15 default_query_exec_mode="+mode)
			raw := []byte("\\x41'\"\x00\xff")
			msg := &handler.Message{
				ID: "evt_1", Type: "order.paid", Key: raw, Version: 1, Payload: []byte(`{"name":"Müller\\x41"}`),
				Headers:    handler.Headers{{Name: "h", Value: raw}},
				OccurredAt: time.Date(2026, 3, 4, 5, 6, 7, 8000, time.UTC),
			}
			in := forwarder(t, s, db)
			_, err := in.StoreAll(t.Context(), []*handler.Message{msg})
			require.NoError(t, err)
			requireSameOutput(t, s.db, db, "inbox show -consumer shipping evt_1")
			s.exec(t, `UPDATE inbox_messages SET stored_at = now() - interval '123 hours'`)
			status, err := inboxstore.New(db.Schema).Status(t.Context(), db.Pool)
			require.NoError(t, err)
			require.Equal(t, 123*time.Hour, status.Consumers[0].Oldest.Round(time.Hour))

			ctx, cancel := context.WithCancel(t.Context())
			done := make(chan error, 1)
			go func() { done <- in.Work(ctx) }()
			defer func() { cancel(); require.NoError(t, <-done) }()
			testkit.AwaitEvery(t, "the dead letter", deadline, 5*tick, func() bool { return s.semel(t, "dlq", "show", "1").code == 0 })
			require.Equal(t, msg, s.letter(t, 1).Message)
			s.repaired.Store(true)
			mustRun(t, db, "dlq", "replay", "-consumer", "shipping", "-yes")
			testkit.Await(t, "the effect", func() bool { return len(s.effects(t)) == 1 })
			var own string
			require.NoError(t, db.NewPool(t, 1).QueryRow(t.Context(), `SELECT `+outputSettings).Scan(&own))
			require.Equal(t, []string{own}, s.effects(t), "the handler sees the settings of its pool")
			version, err := dedup.NewStore(db.Schema).Version(t.Context(), db.Pool, "shipping", "", raw)
			require.NoError(t, err)
			require.Equal(t, raw, version.Entity)

			e := newReceiver(t, signingSecret, nil)
			relay := startRelay(t, db, []string{"WEBHOOK_SECRET=" + signingSecret}, "-http", e.URL)
			testkit.Await(t, "the publication of all events", func() bool { return waiting(t, db) == 0 })
			relay.stop(t, syscall.SIGTERM)
			require.Equal(t, msg.Payload, e.taken()[0].Payload)
			requireSameOutput(t, s.db, db, "dlq show 1", "dlq list -state all", "calls show -consumer shipping evt_1", "outbox list")
			requirePurges(t, s, db, strings.TrimPrefix(e.taken()[0].ID, "standard:"))
		})
	}
}

const outputSettings = `current_setting('DateStyle') || current_setting('IntervalStyle') || current_setting('bytea_output')`

// forwarder passes each payload through the ledger into two events, once s is repaired.
func forwarder(t *testing.T, s *shop, db *pgtest.DB) *inbox.Inbox {
	t.Helper()
	book, err := calls.New(db.Pool, calls.Config{Schema: db.Schema})
	require.NoError(t, err)
	prepare := func(ctx context.Context, msg *handler.Message) error {
		_, err := book.Do(ctx, msg, "echo", func(context.Context, string) ([]byte, error) { return msg.Payload, nil }, calls.Options{KeyTTL: time.Hour})
		return err
	}
	handle := func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if !s.repaired.Load() {
			return s.handle(ctx, tx, msg)
		}
		result, err := book.Result(ctx, tx, msg, "echo")
		if err != nil {
			return err
		}
		if _, err := tx.Exec(ctx, `INSERT INTO effects (id) SELECT `+outputSettings); err != nil {
			return err
		}
		event := outbox.Event{
			AggregateType: "order", AggregateID: "1", Type: "echoed", Payload: result, OccurredAt: msg.OccurredAt,
			Headers: handler.Headers{{Name: "h", Value: []byte(`a\b`)}},
		}
		return outbox.NewWriter(db.Schema).Write(ctx, tx, event, event)
	}
	in, err := inbox.New(db.Pool, "shipping", dedup.NewStore(db.Schema).VersionGuard(dedup.GuardConfig{Kind: dedup.OneKind, Optional: true})(handle), inbox.Config{
		Schema: db.Schema, Ordering: inbox.Strict, Prepare: prepare, Logger: slog.New(slog.NewTextHandler(t.Output(), nil)),
	})
	require.NoError(t, err)
	return in
}

func requireSameOutput(t *testing.T, plain, other *pgtest.DB, commands ...string) {
	t.Helper()
	for _, command := range commands {
		args := strings.Fields(command + " -json")
		require.Equal(t, mustRun(t, plain, args...), mustRun(t, other, args...), command)
	}
}

// requirePurges ages all rows, purges them through db, and restores the events.
func requirePurges(t *testing.T, s *shop, db *pgtest.DB, event string) {
	t.Helper()
	s.exec(t, `UPDATE outbox SET published_at = '2020-01-02'; UPDATE dead_letters SET resolved_at = '2020-01-02';
		UPDATE processed_messages SET processed_at = '2020-01-02'`)
	require.Contains(t, semel(t, db.URL, "doctor", "-schema", db.Schema).stdout, "has not purged")
	before, dir := mustRun(t, s.db, "outbox", "show", event, "-json"), t.TempDir()
	mustRun(t, db, "outbox", "purge", "-older", "2d", "-archive", dir, "-yes")
	mustRun(t, db, "dlq", "purge", "-older", "2d", "-yes")
	mustRun(t, db, "inbox", "purge", "-older", "30d", "-yes")
	var left bool
	require.NoError(t, s.db.Pool.QueryRow(t.Context(),
		`SELECT EXISTS (TABLE outbox) OR EXISTS (TABLE dead_letters) OR EXISTS (TABLE processed_messages)`).Scan(&left))
	require.False(t, left)
	files, err := filepath.Glob(filepath.Join(dir, "*", "*", "*", "*.gz"))
	require.NoError(t, err)
	require.Len(t, files, 1)
	mustRun(t, db, "outbox", "restore", files[0])
	require.Equal(t, before, mustRun(t, db, "outbox", "show", event, "-json"))
}

// Behind PgBouncer in transaction mode, prepared statements would collide
// between runs. The program prepares none.
func TestPgBouncer(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := pgtest.New(t)
	deadLetters(t, db)
	events(t, db)
	through := &pgtest.DB{Schema: db.Schema, URL: db.PgBouncer(t)}

	for range 2 {
		for _, args := range [][]string{
			{"dlq", "list", "-consumer", "shipping"},
			{"dlq", "show", "1"},
			{"outbox", "status"},
			{"outbox", "list"},
			{"outbox", "show", eventID(2)},
			{"outbox", "purge", "-older", "400d", "-yes"},
			{"inbox", "purge", "-older", "400d", "-yes"},
			{"check", "-max-dead", "9"},
			{"migrate", "status"},
			{"migrate", "up"},
		} {
			require.Equal(t, mustRun(t, db, args...), mustRun(t, through, args...))
		}
	}
	require.Contains(t, mustRun(t, through, "migrate", "down", "-to", "0", "-yes"), "reverted 1 create_tables\n")
	require.Regexp(t, `^applied 1 create_tables\n(applied \d+ \w+\n)+$`, mustRun(t, through, "migrate", "up"))
}
