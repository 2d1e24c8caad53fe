package main_test

import (
	"context"
	"log/slog"
	"net/url"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	library "github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// Two consumers on a pool of 4 could hold all its connections, and the doctor said "ok".
func TestDoctor_SharedPool(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := pgtest.New(t)
	cfg := inbox.Config{Schema: db.Schema, Logger: slog.New(slog.DiscardHandler)}
	handle := func(context.Context, pgx.Tx, *handler.Message) error { return nil }
	start := func(in *inbox.Inbox) {
		_, err := in.Process(t.Context(), &handler.Message{ID: "evt_1"})
		require.NoError(t, err)
	}
	byHand := func(name string, pool *pgxpool.Pool, workers int) {
		cfg := cfg
		cfg.Workers = workers
		in, err := inbox.New(pool, name, handle, cfg)
		require.NoError(t, err)
		start(in)
	}
	const warning = `(?s)warning +pool.*a pool of 4 connections serves 4\s+workers\s+of\s+this\s+consumer\s+and\s+of\s+"shipping".*pool_max_conns=6`
	pool := db.NewPool(t, 4)

	byHand("billing", pool, 0)
	byHand("shipping", pool, 0)
	require.Regexp(t, warning, doctor(t, db, nil).stdout)
	require.Regexp(t, warning, doctor(t, db, nil, "-consumer", "billing").stdout)

	byHand("shipping", db.NewPool(t, 4), 0)
	require.NotRegexp(t, `warning +pool`, doctor(t, db, nil).stdout, "each has its own pool")

	byHand("billing", pool, 1)
	byHand("shipping", pool, 1)
	require.NotRegexp(t, `warning +pool`, doctor(t, db, nil).stdout, "two connections stay free")

	cfg.Workers = 2
	service, err := library.New(pool, library.Config{Consumers: []library.Consumer{
		{Name: "billing", Handler: handle, Config: cfg}, {Name: "shipping", Handler: handle, Config: cfg},
	}})
	require.NoError(t, err)
	start(service.Inbox("billing"))
	start(service.Inbox("shipping"))
	require.NotRegexp(t, `warning +pool`, doctor(t, db, nil).stdout, "the handlers of a service take turns")
}

// The doctor failed on Neon, and nothing warned of a role named semel.
func TestDoctor_Surroundings(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	server := pgserver.New(t, "fsync = off\nfull_page_writes = off\nsearch_path = '\"$user\", public'")
	login := func(role string) string {
		server.Exec(t, `CREATE ROLE `+role+` LOGIN SUPERUSER PASSWORD 'secret'`)
		u, err := url.Parse(server.URL())
		require.NoError(t, err)
		u.User = url.UserPassword(role, "secret")
		return u.String()
	}
	admin, namesake := login("dba"), login("semel")
	refused := semel(t, namesake, "migrate", "up")
	require.Equal(t, 1, refused.code)
	require.Contains(t, refused.stderr, "ALTER ROLE semel SET search_path = public")
	require.Empty(t, semel(t, admin, "migrate", "up", "-schema", "messaging").stderr)
	require.Zero(t, semel(t, admin, "migrate", "up").code)

	// The setting imitates Neon's extension, as its source code defines it.
	r := semel(t, admin, "doctor")
	require.Equal(t, 2, r.code)
	require.Contains(t, r.stdout, "fsync is off")
	server.Exec(t, `ALTER ROLE dba SET neon.timeline_id = 'b93d7329d4488763dfd47b0faa75e33d'`)
	r = semel(t, admin, "doctor", "-json")
	require.Zero(t, r.code, r.stdout)
	require.Contains(t, r.stdout, "this is Neon")
	require.NotContains(t, r.stdout, "full_page_writes")

	requireWarning := func(url, text string, want bool) {
		t.Helper()
		migrated := semel(t, url, "migrate", "up")
		require.Zero(t, migrated.code, migrated.stderr)
		for _, output := range []string{migrated.stderr, semel(t, url, "doctor", "-json").stdout} {
			require.Equal(t, want, strings.Contains(output, text), output)
		}
	}
	const ofRole, ofTable = "has the name of Semel's schema", "1 table that Semel has not created: orders"
	requireWarning(admin, ofRole, true)
	requireWarning(namesake, ofRole, true)
	requireWarning(namesake+"&search_path=public", ofRole, false)
	server.Exec(t, `ALTER ROLE semel SET search_path = public`)
	requireWarning(admin, ofRole, false)

	server.Exec(t, `CREATE TABLE semel.orders (id int)`)
	requireWarning(admin, ofTable, true)
	server.Exec(t, `INSERT INTO semel.schema_migrations (version, name, oldest_binary) SELECT max(version) + 1, 'later', 1 FROM semel.schema_migrations`)
	require.NotContains(t, semel(t, admin, "doctor", "-json").stdout, ofTable, "a later migration may have created it")
}
