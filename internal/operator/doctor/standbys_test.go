package doctor_test

import (
	"context"
	"encoding/binary"
	"net/url"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/operator/doctor"
	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/internal/testkit/services"
)

// failover returns the only finding for a primary with the given setting and clients.
func failover(t *testing.T, setting string, senders ...doctor.WALSender) doctor.Finding {
	t.Helper()
	findings := doctor.Replication{StandbyNames: setting, Senders: senders, SynchronousCommit: "on", MayWait: true}.Failover(true)
	require.Len(t, findings, 1)
	require.False(t, findings[0].Failed)
	return findings[0]
}

// Any WAL sender passed for the synchronous standby, whatever the setting asked for.
// In each form of the setting, the doctor counts only the listed clients and needs enough of them.
func TestFailover_FormsOfTheSetting(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name, setting string
		needed        []string // without any one of these, commits wait
	}{
		{name: "Name", setting: "db2", needed: []string{"db2"}},
		{name: "OtherCase", setting: "DB2", needed: []string{"Db2"}},
		{name: "List", setting: "db2 , db3", needed: []string{"db3"}},
		{name: "NumberAsName", setting: "2", needed: []string{"2"}},
		{name: "NumbersAsNames", setting: "2, 3", needed: []string{"3"}},
		{name: "KeywordInName", setting: "any2, firstborn", needed: []string{"any2"}},
		{name: "Quoted", setting: `"DB-2"`, needed: []string{"db-2"}},
		{name: "QuotedSyntax", setting: `"ANY 2 (a, b)"`, needed: []string{"any 2 (a, b)"}},
		{name: "QuotedQuote", setting: `"a ""b"""`, needed: []string{`a "b"`}},
		{name: "QuotedStarInName", setting: `"db*"`, needed: []string{"db*"}},
		{name: "Count", setting: "2 (a, b, c)", needed: []string{"a", "c"}},
		{name: "First", setting: `FIRST 2 (a, "first")`, needed: []string{"a", "first"}},
		{name: "Any", setting: `ANY 3 (a, "b)", c, d)`, needed: []string{"b)", "c", "d"}},
		{name: "LowerCaseAndSpace", setting: " aNy\t02(\na,b ) ", needed: []string{"a", "b"}},
		{name: "SharedName", setting: "first 2 (a)", needed: []string{"a", "a"}},
		{name: "Star", setting: "*", needed: []string{"walreceiver"}},
		{name: "QuotedStar", setting: `"*"`, needed: []string{""}},
		{name: "StarInList", setting: "ANY 2 (a, *)", needed: []string{"x", "y"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			for state, want := range map[string]doctor.Level{"sync": doctor.OK, "quorum": doctor.OK, "": doctor.NotChecked, "potential": doctor.Problem} {
				var senders []doctor.WALSender
				for _, name := range tt.needed {
					senders = append(senders, doctor.WALSender{Name: name, SyncState: state, MayBeStandby: true})
				}
				require.Equal(t, want, failover(t, tt.setting, senders...).Level, state)
				require.Equal(t, doctor.Problem, failover(t, tt.setting, senders[1:]...).Level, state)
				senders[0] = doctor.WALSender{Name: "relay"}
				require.Equal(t, doctor.Problem, failover(t, tt.setting, senders...).Level, state)
			}
		})
	}
}

func TestFailover_UnknownForm(t *testing.T) {
	t.Parallel()

	standby := doctor.WALSender{Name: "a", SyncState: "sync", MayBeStandby: true}
	for _, setting := range []string{"ANY 1 (a), ANY 1 (b)", "MOST (a)", "a b", `"a`, "1 ()", " ", "99999999999999999999 (a)"} {
		f := failover(t, setting, standby)
		require.Equal(t, doctor.NotChecked, f.Level, setting)
		require.Contains(t, f.Found, "unknown form", setting)
	}
}

// A managed database replicates its disk, and the doctor said that a failover loses commits.
// It says what it cannot see, and warns only of a standby that it sees.
func TestFailover_ReplicatedDisk(t *testing.T) {
	t.Parallel()

	f := failover(t, "", doctor.WALSender{Name: "relay"})
	require.Equal(t, doctor.NotChecked, f.Level)
	require.Contains(t, f.Found, "cannot see whether the server's disk is replicated")
	require.NotContains(t, f.Why, "lose")
	for _, service := range []string{"Cloud SQL", "RDS Multi-AZ", "Aurora"} {
		require.Contains(t, f.Do, service)
	}

	f = failover(t, "", doctor.WALSender{Name: "reports", MayBeStandby: true})
	require.Equal(t, doctor.Warning, f.Level)
	require.Contains(t, f.Found, "cannot see")
	require.Contains(t, f.Why, `"reports" replicates asynchronously`)

	require.Empty(t, doctor.Replication{}.Failover(false))
}

// The synchronous standby is unavailable while a relay follows the log, and an ordinary role got "ok".
// No client but a standby satisfies the doctor, whether or not its role sees sync_state.
func TestFailover_OtherWALSenders(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	pair := pgserver.StartPair(t, pgserver.PairConfig{})
	primary := pair.Primary
	primary.Exec(t, `CREATE ROLE ordinary LOGIN PASSWORD 'ordinary'; CREATE ROLE monitor LOGIN PASSWORD 'monitor' IN ROLE pg_monitor`)
	examine := func(role string) doctor.Finding {
		u, err := url.Parse(primary.URL())
		require.NoError(t, err)
		u.User = url.UserPassword(role, role)
		r, err := doctor.ReadReplication(t.Context(), connect(t, u.String()), "semel")
		require.NoError(t, err)
		findings := r.Failover(true)
		require.Len(t, findings, 1)
		return findings[0]
	}
	// The clients in listed are those that the server itself matches with the setting.
	check := func(setting, listed string, ordinary, monitor doctor.Level) {
		t.Helper()
		primary.Exec(t, `ALTER SYSTEM SET synchronous_standby_names = '`+setting+`'`)
		primary.Exec(t, `SELECT pg_reload_conf()`)
		primary.Await(t, `SELECT current_setting('synchronous_standby_names') = $1
			AND coalesce(string_agg(application_name, ' ' ORDER BY application_name), '') = $2
			FROM pg_stat_replication WHERE sync_priority > 0`, setting, listed)
		for role, want := range map[string]doctor.Level{"ordinary": ordinary, "monitor": monitor} {
			f := examine(role)
			require.Equal(t, want, f.Level, "%s as %s: %s", setting, role, f.Found)
		}
	}

	check("*", "standby", doctor.NotChecked, doctor.OK)

	follow(t, primary, "relay", "database", `CREATE_REPLICATION_SLOT relay TEMPORARY LOGICAL pgoutput`,
		`START_REPLICATION SLOT relay LOGICAL 0/0 (proto_version '1', publication_names 'none')`)
	position := pgserver.Query[string](t, primary, `SELECT pg_current_wal_flush_lsn()::text`)
	follow(t, primary, "archiver", "true", `IDENTIFY_SYSTEM`, `START_REPLICATION PHYSICAL `+position)

	check("standby", "standby", doctor.NotChecked, doctor.OK)
	check(`any 1 ("STANDBY", "db-3")`, "standby", doctor.NotChecked, doctor.OK)
	check("FIRST 2 (standby, db3)", "standby", doctor.Problem, doctor.Problem)
	check("ANY 2 (standby, db3)", "standby", doctor.Problem, doctor.Problem)
	check("standby, *", "archiver relay standby", doctor.Problem, doctor.Problem)
	check("ANY 1 (standby, relay)", "relay standby", doctor.NotChecked, doctor.NotChecked)
	check("", "", doctor.Warning, doctor.Warning)

	pair.Standby.Stop()
	primary.Await(t, `SELECT count(*) = 2 FROM pg_stat_replication`)

	check("standby", "", doctor.Problem, doctor.Problem)
	check("relay", "relay", doctor.NotChecked, doctor.NotChecked)
	check("archiver", "archiver", doctor.NotChecked, doctor.NotChecked)
	check(`ANY 1 ("*")`, "archiver relay", doctor.Problem, doctor.Problem)
}

// follow connects a client that streams the log and replays nothing. It confirms a
// position, because only then does the server count it as synchronous.
func follow(t *testing.T, server *pgserver.Server, name, replication, prepare, start string) {
	t.Helper()
	conn, err := pgconn.Connect(t.Context(), server.LocalURL()+"&wal_sender_timeout=0&replication="+replication+"&application_name="+name)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close(context.WithoutCancel(t.Context())) })
	require.NoError(t, conn.Exec(t.Context(), prepare).Close())
	conn.Frontend().Send(&pgproto3.Query{String: start})
	require.NoError(t, conn.Frontend().Flush())
	answer, err := conn.ReceiveMessage(t.Context())
	require.NoError(t, err)
	require.IsType(t, &pgproto3.CopyBothResponse{}, answer)

	flushed := pgserver.Query[uint64](t, server, `SELECT (pg_current_wal_flush_lsn() - '0/0')::bigint`)
	status := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64([]byte{'r'}, flushed), flushed)
	conn.Frontend().Send(&pgproto3.CopyData{Data: append(status, make([]byte, 17)...)}) // no replay, time or request
	require.NoError(t, conn.Frontend().Flush())
	server.Await(t, `SELECT state = 'streaming' AND flush_lsn IS NOT NULL FROM pg_stat_replication WHERE application_name = $1`, name)
}
