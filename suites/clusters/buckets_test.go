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
func (r *rig) awaitOtherDatabase() {
	r.t.Helper()
	effects := func() int {
		return pgserver.Query[int](r.t, r.otherDB.primary(), `SELECT count(*) FROM public.effects`)
	}
	want := effects() + gap
	r.await("effects in the other database", func() bool { return effects() >= want })
}

// One database is killed. The other continues, and the first catches up after its restart.
func TestDatabases_Kill(t *testing.T) {
	r := start(t, twoDatabases(t))

	require.NoError(t, r.pair.Primary.Kill())
	r.awaitOtherDatabase()
	require.NoError(t, r.pair.Primary.Start(t.Context()))

	r.awaitResume(time.Now())
	r.finish()
}

// One database is restored. Only its consumer pauses, and semel recover brings back only its messages.
func TestDatabases_Restore(t *testing.T) {
	s := twoDatabases(t)
	semel := buildSemel(t)
	r := startAndLose(t, s, snapshot, keptRunning)
	r.await("the pause", func() bool { return slices.Contains(r.consumers[0].inbox.Stats().PausedBy, "lost_commits") })
	r.awaitOtherDatabase()
	r.requireOpenLoss(semel)

	out, err := r.operate(semel, "recover", "-yes")

	require.NoError(t, err, out)
	r.finishRecovery()
}

// A database without buckets is split as the guide says, while the writers continue.
func TestDatabases_Split(t *testing.T) {
	situation(t)
	semel, topic := buildSemel(t), sharedKafka(t)
	r := start(t, setup{transport: topic, failing: consumersDatabase, asynchronous: true})
	r.awaitChanges(gap)
	r.stopConsumers()
	r.awaitChanges(gap)
	clone := &database{single: r.pair.Primary.Snapshot(t)}
	require.NoError(t, clone.single.Start(t.Context()))
	clone.urls = map[string]string{applicationRole: clone.directURL(applicationRole)}
	backlog := len(r.tables().Lost())
	require.Greater(t, backlog, gap/2, "the situation did not happen: no message waits")
	r.note("backlog", backlog)

	out, err := r.operate(semel, "consumer", "split", consumerName, "-keep", "0-9/20", "-clone", clone.directURL(operatorRole), "-yes")

	require.NoError(t, err, out)
	r.consumerDB.primary().Exec(t, `DELETE FROM public.effects WHERE change % 20 >= 10`)
	clone.primary().Exec(t, `DELETE FROM public.effects WHERE change % 20 < 10`)
	lower, upper := topic.halves()
	r.otherDB = clone
	kept, moved := r.startConsumerOn(r.consumerDB, lower), r.startConsumerOn(clone, upper)
	r.awaitResume(time.Now())
	r.finish()
	require.Zero(t, kept.inbox.Stats().Duplicates+moved.inbox.Stats().Duplicates, "a half did not continue at the copied offsets")
}
