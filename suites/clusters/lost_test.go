package clusters_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/tables/lostcommits"
	"github.com/semel-go/semel/suites/clusters"
)

// In the situations of this file, the consumer's database loses commits whose messages
// were acknowledged. The consumer must notice that before it handles a further message.

// lossReport is the log text of a consumer that has noticed a loss.
const lossReport = "the database has lost commits"

// mishap is one way to lose the commits of the last changes.
type mishap struct {
	name string

	// begin starts the span that will be lost. The function that it returns loses it.
	begin func(r *harness) (lose func())
}

var (
	laggingReplica = mishap{name: "LaggingReplica", begin: func(r *harness) func() {
		r.pair.Standby.Stop()
		return func() { r.pair.Failover(r.t) }
	}}

	pointInTime = mishap{name: "PointInTime", begin: func(r *harness) func() {
		r.pair.Standby.Stop()
		r.awaitChanges(100) // the restore replays these
		target := time.Now()
		return func() { r.pair.RecoverTo(r.t, target) }
	}}

	snapshot = mishap{name: "Snapshot", begin: func(r *harness) func() {
		r.pair.Standby.Stop()
		server := r.pair.Primary
		taken := server.Snapshot(r.t)
		return func() {
			require.NoError(r.t, server.Kill())
			require.NoError(r.t, server.Restore(r.t.Context(), taken))
			require.NoError(r.t, server.Start(r.t.Context()))
		}
	}}

	mishaps = []mishap{laggingReplica, pointInTime, snapshot}
)

// restart says whether the consumers run through the loss.
type restart string

const (
	keptRunning  restart = "KeptRunning"
	startsAfresh restart = "StartsAfresh"
)

var restarts = []restart{keptRunning, startsAfresh}

// startAndLose starts a system, and loses commits of its consumers.
func startAndLose(t *testing.T, s setup, m mishap, when restart) *harness {
	t.Helper()
	s.failing, s.asynchronous = consumersDatabase, true
	h := start(t, s)
	time.Sleep(window) // the consumers record their first progress
	lose := m.begin(h)
	h.awaitChanges(gap)
	h.awaitEffects(time.Now())
	if when == startsAfresh {
		h.stopConsumers()
	}
	visible := h.failingDB.visibleRows(t)

	lose()

	h.failingDB.moveName()
	removed := h.failingDB.missing(t, visible)
	require.Greater(t, removed, gap/2, "the situation did not happen: no commits were lost")
	h.note("removed", removed)
	if when == startsAfresh {
		h.startConsumers()
	}
	return h
}

// The consumer pauses at the gap. After semel recover -yes, each message has one
// effect, in order.
func TestLostCommits_Recover(t *testing.T) {
	situation(t)
	semel := buildSemel(t)
	for _, m := range mishaps {
		for _, when := range restarts {
			t.Run(m.name+string(when), func(t *testing.T) { startAndLose(t, setup{}, m, when).recoverWith(semel) })
		}
	}
	eachVariant(t, []variant{batches, withCopies, viaInbox, twoOfEach, behindPooler, onNewest}, func(t *testing.T, s setup) {
		startAndLose(t, s, laggingReplica, keptRunning).recoverWith(semel)
	})
}

// recoverWith waits for the pause, and then recovers as the manual tells an operator to.
func (h *harness) recoverWith(semel string) {
	h.t.Helper()
	h.awaitLog(lossReport)
	for _, c := range h.consumers {
		if h.running[c.process] {
			h.await("the pause of each consumer", func() bool { return slices.Contains(c.inbox.Stats().PausedBy, "lost_commits") })
		}
	}
	h.awaitChanges(100)
	h.requireOpenLoss(semel)
	require.Greater(h.t, len(h.tables().Lost()), gap/2, "PROMISE BROKEN: the consumer went back without a decision")

	decided, err := h.operate(semel, "recover", "-yes")
	require.NoError(h.t, err, decided)

	h.finishRecovery()
}

func (h *harness) requireOpenLoss(semel string) {
	h.t.Helper()
	shown, err := h.operate(semel, "recover")
	require.Error(h.t, err, "PROMISE BROKEN: semel recover asks for no decision: %s", shown)
	require.Contains(h.t, shown, consumerName)
}

// operate runs the command as an operator of the consumer's database.
func (h *harness) operate(semel string, args ...string) (output string, err error) {
	cmd := exec.CommandContext(h.t.Context(), semel, args...)
	cmd.Env = append(os.Environ(), "DATABASE_URL="+h.consumerDB.directURL(operatorRole))
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (h *harness) finishRecovery() {
	h.t.Helper()
	h.awaitResume(time.Now())
	h.await("the end of the loss", func() bool { return !slices.ContainsFunc(h.losses(), lostcommits.Loss.IsOpen) })
	require.Zero(h.t, h.count(), "PROMISE BROKEN")
	require.NotEmpty(h.t, h.losses(), "the loss is not on record")
}

// With AutoRecover, the consumer goes back to the gap without an operator.
func TestLostCommits_AutoRecover(t *testing.T) {
	situation(t)
	for _, when := range restarts {
		t.Run(string(when), func(t *testing.T) {
			topic := sharedKafka(t)
			topic.autoRecover = true
			h := startAndLose(t, setup{transport: topic}, laggingReplica, when)

			h.awaitLog(lossReport)

			h.finishRecovery()
		})
	}
}

// RabbitMQ cannot go back. The consumer continues, and reports a span of time that
// covers every lost message.
func TestLostCommits_RabbitMQ(t *testing.T) {
	situation(t)
	for _, m := range mishaps {
		t.Run(m.name, func(t *testing.T) {
			h := startAndLose(t, setup{transport: sharedRabbitMQ(t)}, m, keptRunning)
			h.awaitResume(time.Now())
			h.awaitLog(lossReport)
			h.await("the record of the loss", func() bool { return len(h.losses()) > 0 })

			h.finishWithReportedLoss()
		})
	}
}

// finishWithReportedLoss ends a situation whose source cannot go back. The losses on record
// must cover every lost message.
func (h *harness) finishWithReportedLoss() {
	h.t.Helper()
	h.resend = h.losses()
	count := h.count()
	require.Positive(h.t, count.Lost, "the situation did not happen: no message was lost")
	require.Empty(h.t, h.unreported(h.tables()), "PROMISE BROKEN: lost messages lie outside the reported span")
	count.Lost = 0
	require.Zero(h.t, count, "PROMISE BROKEN")
}

// unreported returns the changes without an effect that no span of h.resend covers.
func (h *harness) unreported(tables clusters.Tables) []clusters.Change {
	return slices.DeleteFunc(tables.Lost(), func(c clusters.Change) bool {
		return slices.ContainsFunc(h.resend, func(l lostcommits.Loss) bool { return !c.Written.Before(l.Since) && !c.Written.After(l.Until) })
	})
}

// losses returns all losses on record, also the closed ones.
func (h *harness) losses() []lostcommits.Loss {
	h.t.Helper()
	pool := connect(h.t, h.consumerDB.primary().LocalURL())
	defer pool.Close()
	losses, err := lostcommits.NewStore("").List(h.t.Context(), pool, lostcommits.Filter{Closed: true})
	require.NoError(h.t, err)
	return losses
}

// requireNoAlarm fails if a consumer has reported a loss. The log also has the reports
// whose record a failover has removed.
func (h *harness) requireNoAlarm() {
	h.t.Helper()
	require.Empty(h.t, h.log.Lines(lossReport), "PROMISE BROKEN: a false alarm")
	require.Empty(h.t, h.losses(), "PROMISE BROKEN: a false alarm")
}

func buildSemel(t *testing.T) string {
	t.Helper()
	binary := filepath.Join(t.TempDir(), "semel")
	out, err := exec.CommandContext(t.Context(), "go", "build", "-C", "../..", "-o", binary, "./cmd/semel").CombinedOutput()
	require.NoError(t, err, "%s", out)
	return binary
}
