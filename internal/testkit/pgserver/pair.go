package pgserver

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

// pairSettings let a standby that was unavailable catch up, and do so promptly.
const pairSettings = `
wal_keep_size = 1GB
wal_retrieve_retry_interval = 100ms
`

// PairConfig describes a [Pair]. The zero value gives a synchronous standby.
type PairConfig struct {
	// Programs is the folder of the programs. Defaults to that of [Programs].
	Programs string

	// Settings are further lines of postgresql.conf, for both servers.
	Settings string

	// Asynchronous leaves synchronous_standby_names empty.
	Asynchronous bool
}

// Pair is a primary and its standby. It is not safe for concurrent use.
//
// This is the failover that removes every commit which did not wait for the standby:
//
//	pair := pgserver.StartPair(t, pgserver.PairConfig{})
//	pool := connect(t, pair.URL())
//	pair.Standby.Stop()
//	go commitSomething(pool)
//	pair.Primary.AwaitWaiting(t, 1)
//	pair.Primary.CancelWaiting(t)
//	pair.Failover(t)
//
// Closing a pool waits for its connections. So end all waiting commits before that.
type Pair struct {
	// Primary and Standby change places in a promotion.
	Primary, Standby *Server

	url string
}

// StartPair starts a pair, and removes it when the test ends. It returns once the standby
// follows the primary. Without the programs the test is skipped, or fails, as in [New].
func StartPair(tb testing.TB, config PairConfig) *Pair {
	tb.Helper()
	if _, err := Programs(); err != nil && config.Programs == "" {
		services.NotInstalled(tb, err.Error())
	}
	primary, err := createStopped(tb.Context(), config.Programs, pairSettings+config.Settings)
	require.NoError(tb, err)
	tb.Cleanup(func() { require.NoError(tb, primary.Close()) })
	standby, err := newServer(primary.bin, primary.password)
	require.NoError(tb, err)
	tb.Cleanup(func() { require.NoError(tb, standby.Close()) })

	both := strings.Replace(primary.URL(), primary.Address(), primary.Address()+","+standby.Address(), 1)
	p := &Pair{Primary: primary, Standby: standby, url: both + "&target_session_attrs=read-write"}
	p.RenewStandby(tb)
	if !config.Asynchronous {
		p.SetSynchronous(tb, true)
	}
	return p
}

// URL returns the superuser's connection string with both hosts. It finds the current primary.
func (p *Pair) URL() string { return p.url }

// SetSynchronous sets or empties synchronous_standby_names on the running primary.
// It returns once new commits follow the setting. To set it, the standby must be running.
func (p *Pair) SetSynchronous(tb testing.TB, synchronous bool) {
	tb.Helper()
	names, state := "", "async"
	if synchronous {
		names, state = "standby", "sync"
	}
	require.NoError(tb, p.Primary.Configure(fmt.Sprintf("synchronous_standby_names = '%s'", names)))
	p.Primary.Exec(tb, `SELECT pg_reload_conf()`)
	p.Primary.Await(tb, `SELECT current_setting('synchronous_standby_names') = $1`, names)
	if p.Standby.process != nil {
		p.Primary.Await(tb, `SELECT bool_or(sync_state = $1) FROM pg_stat_replication WHERE application_name = 'standby'`, state)
	}
	// The checkpointer tells the sessions whether to wait. It reads the setting before it begins a checkpoint.
	p.Primary.Exec(tb, `CHECKPOINT`)
}

// StartStandby starts the stopped standby, and waits until it follows the primary.
func (p *Pair) StartStandby(tb testing.TB) {
	tb.Helper()
	require.NoError(tb, p.Standby.Start(context.Background()))
	p.Primary.Await(tb, `SELECT bool_or(state = 'streaming') FROM pg_stat_replication WHERE application_name = 'standby'`)
}

// AwaitReplay waits until the standby shows all that the primary has committed so far.
func (p *Pair) AwaitReplay(tb testing.TB) {
	tb.Helper()
	// A commit of its own flushes the log, also behind commits that did not wait for the disk.
	p.Primary.Exec(tb, `SELECT pg_logical_emit_message(true, 'pgserver', '')`)
	flushed := Query[string](tb, p.Primary, `SELECT pg_current_wal_flush_lsn()::text`)
	p.Standby.Await(tb, `SELECT pg_last_wal_replay_lsn() >= $1::text::pg_lsn`, flushed)
}

// Failover kills the primary and then calls [Pair.Promote]. A standby that was stopped
// lacks all commits since then.
func (p *Pair) Failover(tb testing.TB) {
	tb.Helper()
	require.NoError(tb, p.Primary.Kill())
	p.Promote(tb)
}

// Promote starts the standby if it is stopped, and makes it the primary. The new primary
// has no synchronous standby. The old one is left as it is, and becomes p.Standby.
func (p *Pair) Promote(tb testing.TB) {
	tb.Helper()
	if p.Standby.process == nil {
		require.NoError(tb, p.Standby.Start(context.Background()))
	}
	p.Standby.Exec(tb, `SELECT pg_promote(wait => false)`)
	p.Standby.Await(tb, `SELECT NOT pg_is_in_recovery()`)
	p.Primary, p.Standby = p.Standby, p.Primary
}

// Follow starts the stopped former primary as the standby of the new one. That works only
// after a clean stop, at which the standby was running. Otherwise use [Pair.RenewStandby].
func (p *Pair) Follow(tb testing.TB) {
	tb.Helper()
	require.NoError(tb, p.Standby.StandBy(p.Primary))
	require.NoError(tb, p.Standby.Configure("synchronous_standby_names = ''"))
	p.StartStandby(tb)
}

// RenewStandby replaces the standby with a copy of the primary, which restarts for that.
// Tests use it to share a pair through several failovers. Call [Pair.SetSynchronous] next.
func (p *Pair) RenewStandby(tb testing.TB) {
	tb.Helper()
	p.Standby.Crash()
	p.Primary.Stop()
	require.NoError(tb, p.Standby.Restore(context.Background(), p.Primary))
	require.NoError(tb, p.Primary.Start(context.Background()))
	p.Follow(tb)
}
