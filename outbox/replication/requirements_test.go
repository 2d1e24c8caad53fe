package replication_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/commitlog"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox/replication"
	"github.com/semel-go/semel/schema"
)

// The server cannot give the relay a slot. The relay names the setting and polls.
func TestEngine_MissingSettings(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, "wal_level = replica\nmax_replication_slots = 2\nmax_wal_senders = 1\nsynchronous_standby_names = '*'\nsynchronous_commit = local")
	cfg := neverPolls()
	cfg.Poll = tick
	relay := b.relay(t, cfg)

	for _, text := range []string{"raise max_replication_slots", "raise max_wal_senders", "list the standbys by name"} {
		relay.awaitLog(t, text)
	}
	b.setStandbys(t, "") // Events wait for a missing standby.
	b.publish(t, "1")
	require.False(t, relay.Stats().FollowsLog)
	require.Equal(t, 1, strings.Count(relay.logged(), "list the standbys by name"))
	require.LessOrEqual(t, strings.Count(relay.logged(), "relay cannot stream the WAL"), 2, "one line for each state of the settings")
}

// The server has the default wal_level. PostgreSQL 19 can decode its log all the same, so the relay follows it.
// On an earlier version, the relay asks for the setting.
func TestEngine_DefaultWALLevel(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, "wal_level = replica")
	if query[int](t, b, `SELECT current_setting('server_version_num')::int`) < 190000 {
		b.relay(t, neverPolls()).awaitLog(t, "wal_level is replica: set it to logical")
		return
	}

	for _, aggregate := range []string{"first", "second"} { // the server stops decoding when its last slot ends
		relay := b.following(t, neverPolls())
		b.publish(t, aggregate)
		relay.stop()
		b.await(t, `SELECT current_setting('effective_wal_level') = 'replica'`)
	}
	b.requirePublishedOnce(t)
}

// Any standby becomes synchronous under a running relay. The relay gives up its slot,
// or it would confirm commits that no standby has.
func TestEngine_IsNoSynchronousStandby(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, "synchronous_commit = local")
	relay := b.following(t, neverPolls())

	b.exec(t, `ALTER SYSTEM SET synchronous_standby_names = 'ANY 1 (*)'`)
	b.exec(t, `SELECT pg_reload_conf()`)

	relay.awaitLog(t, "list the standbys by name")
	b.await(t, `SELECT count(*) = 0 FROM pg_stat_replication`)
}

// asRelayRole makes later relays use a role with only the grants of a polling relay.
func (b *testBundle) asRelayRole(t *testing.T) {
	t.Helper()
	var grants strings.Builder
	require.NoError(t, schema.Grants(&grants, schema.Default, schema.Relay, "relay"))
	b.exec(t, `CREATE ROLE relay LOGIN PASSWORD 'hidden'; `+grants.String())
	b.url = "postgres://relay:hidden@" + b.server.Address() + "/postgres?sslmode=disable"
}

// The relay's role lacks rights. The relay polls, and follows the log after an
// operator has run the statements that it names.
func TestEngine_MissingRights(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, "")
	b.asRelayRole(t)
	cfg := neverPolls()
	cfg.Poll = 10 * tick
	relay := b.relay(t, cfg)

	for _, statement := range []string{"ALTER ROLE", "DROP PUBLICATION"} {
		relay.awaitLog(t, "run "+statement)
		b.publish(t, "1")
		repair := regexp.MustCompile(`run (` + statement + `.*)"\n`).FindStringSubmatch(relay.logged())[1]
		b.exec(t, strings.ReplaceAll(repair, `\"`, `"`))
	}

	b.requireFollows(t, relay)
	require.NotContains(t, relay.logged(), "hidden")
}

// The owner of the outbox is no superuser, and may not create a publication.
// The relay's log names each statement with a role that may run it.
func TestEngine_AdviceForTheOwner(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const foreign = `CREATE ROLE former; CREATE PUBLICATION %[1]s; ALTER PUBLICATION %[1]s OWNER TO former`
	tests := []struct {
		name, setup string
		steps       int
	}{
		{name: "MayCreate", setup: `GRANT CREATE ON DATABASE postgres TO "Shop"`, steps: 1},
		{name: "MayNotCreate", setup: `SELECT`, steps: 2},
		{name: "PublicationOfAnotherRole", setup: fmt.Sprintf(foreign, commitlog.Publication(schema.Default)), steps: 3},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t, "")
			b.asRelayRole(t)
			b.exec(t, `CREATE ROLE admin; CREATE ROLE "Shop"; ALTER ROLE relay REPLICATION; ALTER DATABASE postgres OWNER TO admin;
				ALTER SCHEMA semel OWNER TO "Shop"; ALTER TABLE semel.outbox OWNER TO "Shop"; `+tt.setup)
			relay := b.relay(t, neverPolls())
			relay.awaitLog(t, "CREATE PUBLICATION")

			advice := regexp.MustCompile(`\): (as .*)"\n`).FindStringSubmatch(relay.logged())[1]
			steps := strings.Split(strings.ReplaceAll(advice, `\"`, `"`), "; then ")
			require.Len(t, steps, tt.steps)
			for _, step := range steps {
				role, statement, _ := strings.Cut(strings.TrimPrefix(step, "as role "), ", run ")
				b.exec(t, `SET LOCAL ROLE `+role+`; `+statement)
			}

			b.requireFollows(t, relay)
		})
	}
}

// The settings of a pool from pgxpool.New2 cannot open a replication connection, and the
// process panicked. The relay polls and asks for Engine.Conn, with which it follows the log.
func TestEngine_New2(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, "")
	own, err := pgx.ParseConfig(b.url)
	require.NoError(t, err)
	for want, conn := range map[string]*pgx.ConnConfig{"set Engine.Conn": nil, "relay is streaming the WAL": own} {
		pool, err := pgxpool.New2(t.Context(), b.url, pgxpool.Options{})
		require.NoError(t, err)
		cfg := neverPolls()
		cfg.Engine, cfg.Poll = replication.Engine{Conn: conn}, tick
		relay := b.runOn(t, pool, &running{}, cfg)
		relay.awaitLog(t, want)
		b.publish(t, "1")
		relay.stop()
	}
	b.requirePublishedOnce(t)
}

// Only the role of Engine.Conn may replicate.
func TestEngine_Conn(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, "")
	own, err := pgx.ParseConfig(b.url)
	require.NoError(t, err)
	b.asRelayRole(t)
	cfg := neverPolls()
	cfg.Engine = replication.Engine{Conn: own}
	b.following(t, cfg).stop()
	require.NotContains(t, own.RuntimeParams, "replication", "the caller's settings stay unchanged")

	elsewhere := own.Copy()
	elsewhere.Database = "template1"
	for want, conn := range map[string]*pgx.ConnConfig{"must come from pgx.ParseConfig": {}, "Engine.Conn leads elsewhere": elsewhere} {
		cfg.Engine, cfg.Poll = replication.Engine{Conn: conn}, tick
		relay := b.relay(t, cfg)
		relay.awaitLog(t, want)
		b.publish(t, "1")
		relay.stop()
	}
	b.requirePublishedOnce(t)
}
