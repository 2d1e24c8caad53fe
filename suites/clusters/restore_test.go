package clusters_test

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/inbox"
)

// In the situations of this file, the way of a restore could hide its loss from the consumer.

// A paused consumer stores webhooks, the database is restored to before them, and
// a deploy follows. Only the old process knows of these webhooks, so it must report their loss.
func TestLostCommits_WhilePaused(t *testing.T) {
	situation(t)
	semel := buildSemel(t)
	hooks := workingEndpoint{startEndpoint(t)}
	h := start(t, setup{transport: hooks, failing: consumersDatabase, asynchronous: true})
	out, err := h.operate(semel, "consumer", "pause", "-yes", consumerName)
	require.NoError(t, err, out)
	h.await("the pause", func() bool { return len(h.consumers[0].inbox.Stats().PausedBy) > 0 })
	lose := snapshot.begin(h)
	h.awaitStored(gap)
	hooks.close() // a webhook after the restore would reveal the loss

	lose()
	h.stopConsumers()
	h.startConsumers()

	h.requireOpenLoss(semel)
	out, err = h.operate(semel, "consumer", "resume", "-yes", consumerName)
	require.NoError(t, err, out)
	h.awaitResume(time.Now())
	h.finishWithReportedLoss()
}

// awaitStored waits until the consumers have stored n further messages.
func (h *harness) awaitStored(n int64) {
	h.t.Helper()
	stored := func(s inbox.Stats) int64 { return s.Stored }
	want := h.total(stored) + n
	h.await("further stored messages", func() bool { return h.total(stored) >= want })
}

// A dump is restored without privileges, and the grants arrive seconds later.
// The refusals in between must not end the detection.
func TestLostCommits_GrantsArriveLate(t *testing.T) {
	situation(t)
	semel := buildSemel(t)
	h := startAndLose(t, setup{}, restoredDump("--no-privileges"), keptRunning)
	h.awaitLog("permission denied")
	time.Sleep(window) // each part of the consumer meets a refusal

	h.consumerDB.primary().Exec(t, grants(t))

	h.recoverWith(semel)
}

// A dump is restored beside the database, and the two names are swapped. The server
// has not restarted, but the consumer must pause before it handles a message behind the gap.
func TestLostCommits_NamesSwapped(t *testing.T) {
	situation(t)
	semel := buildSemel(t)
	eachVariant(t, []variant{plain, batches, viaInbox}, func(t *testing.T, s setup) {
		startAndLose(t, s, restoredDump(), keptRunning).recoverWith(semel)
	})
}

// restoredDump restores a dump into a second database of the running server, which later
// takes the name of the first. The flags are those of pg_restore.
func restoredDump(flags ...string) mishap {
	return mishap{begin: func(h *harness) func() {
		h.pair.Standby.Stop()
		dump := filepath.Join(h.t.TempDir(), "dump")
		h.runClient("pg_dump", "postgres", "--format=custom", "--file="+dump)
		h.pair.Primary.Exec(h.t, `CREATE DATABASE restored`)
		h.runClient("pg_restore", "restored", append([]string{dump}, flags...)...)
		return func() {
			h.runClient("psql", "template1", "--set=ON_ERROR_STOP=1",
				"-c", `ALTER DATABASE postgres ALLOW_CONNECTIONS false`,
				"-c", `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = 'postgres'`,
				"-c", `ALTER DATABASE postgres RENAME TO replaced; ALTER DATABASE restored RENAME TO postgres`)
		}
	}}
}

// runClient runs a client program of PostgreSQL on one database of the failing server.
func (h *harness) runClient(program, database string, args ...string) {
	h.t.Helper()
	url := strings.Replace(h.pair.Primary.URL(), "/postgres?", "/"+database+"?", 1)
	out, err := exec.CommandContext(h.t.Context(), program, append([]string{"--dbname=" + url}, args...)...).CombinedOutput()
	require.NoError(h.t, err, "%s", out)
}
