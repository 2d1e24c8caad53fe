package retention_test

import (
	"log/slog"
	"os/exec"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/doctor"
	"github.com/semel-go/semel/internal/tables/dedupstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/release"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/webhook"
)

const inheritedWarning = "using the longer retention that another process has recorded"

// deploy starts a process of the consumer. A retention of 0 is the default.
func deploy(t *testing.T, b *inboxkit.Bundle, retention time.Duration, log *testkit.Log) *inbox.Inbox {
	t.Helper()
	in := b.Inbox(t, inboxkit.Effect, inbox.Config{Retention: retention, Logger: log.Logger(slog.LevelWarn)})
	require.NoError(t, in.Ready(t.Context()))
	return in
}

// diagnose returns the retention by which "semel inbox purge" deletes, and the warnings of the doctor's check
// of the purge.
func diagnose(t *testing.T, b *inboxkit.Bundle) (recorded time.Duration, warnings []string) {
	t.Helper()
	all, err := dedupstore.New(b.Schema).LoadSettings(t.Context(), b.Pool)
	require.NoError(t, err)
	require.NoError(t, all[0].Err)
	for _, f := range doctor.Purges(t.Context(), b.Pool, b.Schema, doctor.Consumers(all, "", 0)) {
		if f.Level != doctor.OK {
			warnings = append(warnings, f.Found+"; "+f.Do)
		}
	}
	return all[0].Settings.Retention, warnings
}

// One deployment of a consumer sets a long retention, and another sets none. The second one once purged
// after 14 days, so that resent payments took effect twice.
func TestRecordedRetention_DefaultKeepsIt(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name           string
		retention      time.Duration
		isDefaultFirst bool
		want           []string
	}{
		{name: "Longer", retention: 50 * inboxkit.Day, want: []string{"10", "20", "40"}},
		{name: "Forever", retention: inbox.KeepForever, want: []string{"10", "20", "40", "100"}},
		{name: "LongerWhileRunning", retention: 50 * inboxkit.Day, isDefaultFirst: true, want: []string{"10", "20", "40"}},
		{name: "ForeverWhileRunning", retention: inbox.KeepForever, isDefaultFirst: true, want: []string{"10", "20", "40", "100"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b, log := inboxkit.SetupQuiet(t), &testkit.Log{}
			if !tt.isDefaultFirst {
				deploy(t, b, tt.retention, log)
			}
			in := deploy(t, b, 0, log)
			if tt.isDefaultFirst {
				deploy(t, b, tt.retention, log)
			}

			for range 2 {
				require.Equal(t, tt.want, keptAges(t, b, in))
			}

			require.Len(t, log.Lines(inheritedWarning, "set Retention"), 1)
			recorded, warnings := diagnose(t, b)
			require.Equal(t, tt.retention, recorded)
			require.Len(t, warnings, 1)
			require.Regexp(t, `instead of its default of 14d.*set Config.Retention`, warnings[0])
		})
	}
}

// A web process only stores messages, and never purges. It once lowered the time by which the command purges.
func TestRecordedRetention_StoreKeepsIt(t *testing.T) {
	t.Parallel()

	b, log := inboxkit.SetupQuiet(t), &testkit.Log{}
	deploy(t, b, 40*inboxkit.Day, log)
	web := b.Inbox(t, inboxkit.Effect, inbox.Config{Logger: log.Logger(slog.LevelWarn)})

	inboxkit.Receive(t, web, webhook.Stripe(inboxkit.ProviderSecret), webhook.Config{})

	recorded, warnings := diagnose(t, b)
	require.Equal(t, 40*inboxkit.Day, recorded)
	require.Len(t, warnings, 1)
	require.Contains(t, warnings[0], "instead of its default of 32d")
	require.Len(t, log.Lines(inheritedWarning), 1)
}

// Two deployments start at the same moment. The one with the default has read the old record, and must still
// keep the new one.
func TestRecordedRetention_RecordedDuringTheStart(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := inboxkit.SetupQuiet(t)
	deploy(t, b, 3*inboxkit.Day, &testkit.Log{})
	other, err := b.Pool.Begin(t.Context())
	require.NoError(t, err)
	defer other.Rollback(t.Context()) //nolint:errcheck // for a failed test
	_, err = other.Exec(t.Context(), `SELECT FROM consumers FOR NO KEY UPDATE`)
	require.NoError(t, err)
	in, started := b.Inbox(t, inboxkit.Effect, inbox.Config{StatementTimeout: time.Minute}), make(chan error, 1)
	go func() { started <- in.Ready(t.Context()) }()
	testkit.Await(t, "a write that waits for the row", func() bool {
		return b.Count(t, `SELECT count(*) FROM pg_stat_activity WHERE $1 = ANY (pg_blocking_pids(pid))`, int32(other.Conn().PgConn().PID())) == 1
	})

	_, err = other.Exec(t.Context(), `UPDATE consumers SET settings = '{"retention": -1}'`)
	require.NoError(t, err)
	require.NoError(t, other.Commit(t.Context()))

	require.NoError(t, <-started)
	recorded, _ := diagnose(t, b)
	require.Equal(t, inbox.KeepForever, recorded)
}

// A backfill has recorded KeepForever. A retention that the user sets replaces it, also for a running process
// that has the default.
func TestRecordedRetention_ExplicitShortensIt(t *testing.T) {
	t.Parallel()

	b, log := inboxkit.SetupQuiet(t), &testkit.Log{}
	deploy(t, b, inbox.KeepForever, log)
	in := deploy(t, b, 0, log)

	deploy(t, b, 14*inboxkit.Day, log)

	require.Equal(t, []string{"10"}, keptAges(t, b, in))
	recorded, warnings := diagnose(t, b)
	require.Equal(t, 14*inboxkit.Day, recorded)
	require.Empty(t, warnings)
}

// These records are not longer than the default of the next process, or are damaged. That process records its
// own time, and neither it nor the doctor warns.
func TestRecordedRetention_NothingToInherit(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name, set string
		want      time.Duration
	}{
		{name: "Restart", set: `settings = settings`, want: 14 * inboxkit.Day},
		{name: "Shorter", set: `settings = '{"retention": 259200}'`, want: 14 * inboxkit.Day},
		{name: "OfAProvider", set: `settings = '{"retention": 2764800}', provider_retention = '32 days'`, want: 32 * inboxkit.Day},
		{name: "Text", set: `settings = '{"retention": "40d"}'`, want: 14 * inboxkit.Day},
		{name: "NoObject", set: `settings = '[]'`, want: 14 * inboxkit.Day},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b, log := inboxkit.SetupQuiet(t), &testkit.Log{}
			deploy(t, b, 0, log)
			b.Exec(t, `UPDATE consumers SET `+tt.set)

			require.NotContains(t, keptAges(t, b, deploy(t, b, 0, log)), "40")

			recorded, warnings := diagnose(t, b)
			require.Equal(t, tt.want, recorded)
			require.Empty(t, warnings)
			require.Empty(t, log.String())
		})
	}
}

// A new process with the default keeps the retention that the last release has recorded. That release can
// still start afterwards, and its explicit value shortens the record.
func TestUpgrade_RecordedRetention(t *testing.T) {
	t.Parallel()

	last := release.Last.Build(t, "testdata/start/main.go")
	b := inboxkit.SetupQuiet(t)
	startLast := func(retention time.Duration) {
		out, err := exec.CommandContext(t.Context(), last, b.URL, b.Schema, retention.String()).CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	startLast(50 * inboxkit.Day)
	in := deploy(t, b, 0, &testkit.Log{})
	require.Equal(t, []string{"10", "20", "40"}, keptAges(t, b, in))

	startLast(30 * inboxkit.Day)

	require.Equal(t, []string{"10", "20"}, keptAges(t, b, in))
}
