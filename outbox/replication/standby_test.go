package replication_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

// With a synchronous standby, the slot still releases the WAL of ended transactions.
func TestEngine_ConfirmsEndedTransactions(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, "synchronous_standby_names = 'standby'\nsynchronous_commit = local")
	b.streaming(t)

	b.exec(t, `SELECT pg_logical_emit_message(true, 'paid', '')`)

	b.awaitConfirmed(t)
}

// streaming starts a relay and waits until its slot is current. It writes no event, because
// that would wait for the missing standby.
func (b *testBundle) streaming(t *testing.T) *running {
	t.Helper()
	relay := b.relay(t, neverPolls())
	relay.awaitLog(t, "relay is streaming the WAL")
	b.awaitConfirmed(t)
	return relay
}

// setStandbys changes synchronous_standby_names, and waits until commits follow it.
func (b *testBundle) setStandbys(t *testing.T, names string) {
	t.Helper()
	b.server.Exec(t, `ALTER SYSTEM SET synchronous_standby_names = '`+names+`'`)
	b.server.Exec(t, `SELECT pg_reload_conf()`)
	b.server.Await(t, `SELECT current_setting('synchronous_standby_names') = $1`, names)
	b.server.Exec(t, `CHECKPOINT`) // The checkpointer tells the sessions whether to wait.
}

// A commit waits for a failed standby, and then the relay begins to count as
// a standby. The relay has confirmed no position that releases the commit.
func TestEngine_ReleasesNoWaitingCommit(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct{ name, level, statement, standbys string }{
		{name: "AnyStandby", level: "on", statement: "COMMIT", standbys: "*"},
		{name: "RemoteWriteInAQuorum", level: "remote_write", statement: "COMMIT", standbys: "ANY 1 (failed, *)"},
		{name: "PreparedTransaction", level: "remote_apply", statement: "PREPARE TRANSACTION 'paid'", standbys: "*"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t, "synchronous_standby_names = 'failed'\nsynchronous_commit = local\nmax_prepared_transactions = 1")
			relay := b.streaming(t)
			writer, err := b.pool.Acquire(t.Context())
			require.NoError(t, err)
			_, err = writer.Exec(t.Context(), `BEGIN; SET LOCAL synchronous_commit = `+tt.level+`; SELECT pg_logical_emit_message(true, 'paid', '')`)
			require.NoError(t, err)
			beforeCommit := query[string](t, b, `SELECT pg_current_wal_insert_lsn()::text`)
			ended := make(chan error, 1)
			go func() {
				defer writer.Release()
				_, err := writer.Exec(context.WithoutCancel(t.Context()), tt.statement)
				ended <- err
			}()
			defer func() {
				b.exec(t, `SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'`)
				require.NoError(t, <-ended)
			}()
			const waits = `SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'SyncRep'`
			b.await(t, waits)

			b.await(t, `SELECT sent_lsn > $1::text::pg_lsn FROM pg_stat_replication`, beforeCommit)
			for range 7 { // these replies span two probes
				last := query[string](t, b, `SELECT reply_time::text FROM pg_stat_replication`)
				b.await(t, `SELECT reply_time::text <> $1 FROM pg_stat_replication`, last)
			}
			const passed = `SELECT coalesce(greatest(write_lsn, flush_lsn, replay_lsn) > $1::text::pg_lsn, false) FROM pg_stat_replication`
			require.False(t, query[bool](t, b, passed, beforeCommit), "PROMISE BROKEN: the relay confirmed a commit that no standby has")
			b.exec(t, `ALTER SYSTEM SET synchronous_standby_names = '`+tt.standbys+`'`)
			b.exec(t, `SELECT pg_reload_conf()`)

			relay.awaitLog(t, "list the standbys by name")
			b.await(t, `SELECT count(*) = 0 FROM pg_stat_replication`)
			require.True(t, query[bool](t, b, waits), "PROMISE BROKEN: the relay released the commit")
		})
	}
}
