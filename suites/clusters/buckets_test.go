package clusters_test

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/transports/kafka"
)

// In the situations of this file, two databases share the topic. Each account is a bucket.

// halves returns the topic as the owners of the lower and the upper half of the accounts read it.
func (k *kafkaTopic) halves() (lower, upper *kafkaTopic) {
	account := func(msg *handler.Message) int {
		n, _ := strconv.Atoi(string(msg.Key))
		return n
	}
	lower, upper = new(*k), new(*k)
	lower.buckets = &kafka.Buckets{First: 0, Last: accounts/2 - 1, Count: accounts, Of: account}
	upper.buckets = &kafka.Buckets{First: accounts / 2, Last: accounts - 1, Count: accounts, Of: account}
	return lower, upper
}

func twoDatabases(t *testing.T) setup {
	t.Helper()
	situation(t)
	lower, upper := sharedKafka(t).halves()
	return setup{transport: lower, otherBuckets: upper, failing: consumersDatabase, asynchronous: true}
}

// awaitOtherDatabase waits for further effects in the database that has not failed.
func (h *harness) awaitOtherDatabase() {
	h.t.Helper()
	effects := func() int {
		return pgserver.Query[int](h.t, h.otherDB.primary(), `SELECT count(*) FROM public.effects`)
	}
	want := effects() + gap
	h.await("effects in the other database", func() bool { return effects() >= want })
}

// One database is killed. The other continues, and the first catches up after its restart.
func TestDatabases_Kill(t *testing.T) {
	h := start(t, twoDatabases(t))

	require.NoError(t, h.pair.Primary.Kill())
	h.awaitOtherDatabase()
	require.NoError(t, h.pair.Primary.Start(t.Context()))

	h.awaitResume(time.Now())
	h.finish()
}

// One database is restored. Only its consumer pauses, and semel recover brings back only its messages.
func TestDatabases_Restore(t *testing.T) {
	s := twoDatabases(t)
	semel := buildSemel(t)
	h := startAndLose(t, s, snapshot, keptRunning)
	h.await("the pause", func() bool { return slices.Contains(h.consumers[0].inbox.Stats().PausedBy, "lost_commits") })
	h.awaitOtherDatabase()
	h.requireOpenLoss(semel)

	out, err := h.operate(semel, "recover", "-yes")

	require.NoError(t, err, out)
	h.finishRecovery()
}

// A database without buckets is split as the guide says, while the writers continue.
func TestDatabases_Split(t *testing.T) {
	situation(t)
	semel, topic := buildSemel(t), sharedKafka(t)
	h := start(t, setup{transport: topic, failing: consumersDatabase, asynchronous: true})
	h.awaitChanges(gap)
	h.stopConsumers()
	h.awaitChanges(gap)
	clone := &database{single: h.pair.Primary.Snapshot(t)}
	require.NoError(t, clone.single.Start(t.Context()))
	clone.urls = map[string]string{applicationRole: clone.directURL(applicationRole)}
	backlog := len(h.tables().Lost())
	require.Greater(t, backlog, gap/2, "the situation did not happen: no message waits")
	h.note("backlog", backlog)

	out, err := h.operate(semel, "consumer", "split", consumerName, "-keep", "0-9/20", "-clone", clone.directURL(operatorRole), "-yes")

	require.NoError(t, err, out)
	h.consumerDB.primary().Exec(t, `DELETE FROM public.effects WHERE change % 20 >= 10`)
	clone.primary().Exec(t, `DELETE FROM public.effects WHERE change % 20 < 10`)
	lower, upper := topic.halves()
	h.otherDB = clone
	kept, moved := h.startConsumerOn(h.consumerDB, lower), h.startConsumerOn(clone, upper)
	h.awaitResume(time.Now())
	h.finish()
	require.Zero(t, kept.inbox.Stats().Duplicates+moved.inbox.Stats().Duplicates, "a half did not continue at the copied offsets")
}
