package clusters_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/pgserver"
)

// In the situations of this file, the synchronous standby is unavailable for a while and is then
// promoted. Commits whose wait was interrupted are visible meanwhile, and then gone.

// window is the time in which Semel could wrongly acknowledge or publish such a commit.
// It covers the commit of Kafka's offsets and a poll of the relay.
const window = 3 * time.Second

// startAway starts a system, stops its standby, and waits until a commit waits for that.
func startAway(t *testing.T, s setup, database failing) *rig {
	t.Helper()
	s.failing, s.shortTimeouts = database, true
	r := start(t, s)
	r.pair.Standby.Stop()
	r.pair.Primary.AwaitWaiting(t, 1)
	return r
}

// promoteAbsentStandby ends the situation. The failover must have removed visible rows.
func (r *rig) promoteAbsentStandby() {
	r.t.Helper()
	removed, promoted := r.failover()
	r.note("removed", removed)
	r.awaitResume(promoted)
	r.finish()
	require.Positive(r.t, removed, "the situation did not happen: no commit was visible without the standby")
}

// interrupt ends the waiting commits again and again, for the window and at least ten times.
// So it also meets the commits by which Semel proves earlier ones.
func (r *rig) interrupt(end func(testing.TB) int) {
	r.t.Helper()
	interrupted, began := 0, time.Now()
	r.await("commits to interrupt", func() bool {
		interrupted += end(r.t)
		return interrupted >= 10 && time.Since(began) > window
	})
	r.note("interrupted", interrupted)
	time.Sleep(window)
}

func (r *rig) awaitOutage() {
	r.t.Helper()
	r.await("an outage of the consumer", func() bool {
		return r.total(func(s inbox.Stats) int64 { return s.Outages }) > 0
	})
}

func TestStandbyAway_CommitTimesOut(t *testing.T) {
	r := startAway(t, setup{}, consumersDatabase)

	r.awaitOutage()
	time.Sleep(window)

	r.promoteAbsentStandby()
}

func TestStandbyAway_BackendsTerminated(t *testing.T) {
	r := startAway(t, setup{}, consumersDatabase)

	r.interrupt(r.pair.Primary.TerminateWaiting)

	r.promoteAbsentStandby()
}

// The recovery of the primary makes the commits visible that were waiting.
func TestStandbyAway_PrimaryRestarted(t *testing.T) {
	r := startAway(t, setup{}, consumersDatabase)

	require.NoError(t, r.pair.Primary.Kill())
	require.NoError(t, r.pair.Primary.Start(t.Context()))
	r.pair.Primary.AwaitWaiting(t, 1)
	time.Sleep(window)

	r.promoteAbsentStandby()
}

// An operator cancels the waiting commits, which then succeed with only a warning.
// The consumer must not acknowledge their messages.
func TestStandbyAway_CommitsCancelled(t *testing.T) {
	eachVariant(t, consumerVariants, func(t *testing.T, s setup) {
		r := startAway(t, s, consumersDatabase)

		r.interrupt(r.pair.Primary.CancelWaiting)

		r.promoteAbsentStandby()
	})
}

// Commits time out, and a restarted consumer gets their messages again. It finds
// their records, but must not acknowledge them as duplicates.
func TestStandbyAway_ConsumerRestarted(t *testing.T) {
	eachVariant(t, consumerVariants, func(t *testing.T, s setup) {
		r := startAway(t, s, consumersDatabase)
		r.awaitOutage()

		r.stopConsumers()
		r.startConsumers()
		r.pair.Primary.AwaitWaiting(t, 1)
		time.Sleep(2 * window) // the consumers also join their group

		r.promoteAbsentStandby()
	})
}

// A webhook's time ends during its COMMIT, and the sender gets 503. The resend
// finds the record, but must not get 200.
func TestStandbyAway_WebhookResent(t *testing.T) {
	situation(t)
	// One statement stores an unordered message, and a transaction an ordered one.
	t.Run("Unordered", func(t *testing.T) { resendWebhooks(t, setup{unordered: true}) })
	t.Run("Strict", func(t *testing.T) { resendWebhooks(t, setup{}) })
}

func resendWebhooks(t *testing.T, s setup) {
	t.Helper()
	hook := startEndpoint(t)
	s.transport, s.processes = hook, 2
	r := startAway(t, s, consumersDatabase)
	time.Sleep(window) // the commits time out

	// The relay's breaker lets few webhooks through, and those may have no record. So the situation resends one too.
	var recorded request
	r.await("a refused webhook whose record is visible", func() (found bool) {
		records := pgserver.Query[[]dedup.ID](t, r.pair.Primary, `SELECT array_agg(message_id) FROM semel.processed_messages`)
		recorded, found = hook.refusedAmong(records)
		return found
	})
	answer := hook.receive(t.Context(), recorded)
	require.Equal(t, http.StatusServiceUnavailable, answer.Code, "PROMISE BROKEN: no standby has the record")

	r.promoteAbsentStandby()
}

// The application's requests time out in COMMIT, which makes their events visible.
// The relay must not publish them.
func TestStandbyAway_WritersTimeOut(t *testing.T) {
	eachVariant(t, relayVariants, func(t *testing.T, s setup) {
		r := startAway(t, s, producersDatabase)

		r.awaitTimeouts(2 * writers)
		time.Sleep(window)

		r.promoteAbsentStandby()
	})
}

// An operator cancels the waiting commits of the application and of the relay.
// The relay must not take its own cancelled commit as a proof.
func TestStandbyAway_WritersCancelled(t *testing.T) {
	eachVariant(t, []variant{plain, relayOnLog}, func(t *testing.T, s setup) {
		r := startAway(t, s, producersDatabase)

		r.interrupt(r.pair.Primary.CancelWaiting)

		r.promoteAbsentStandby()
	})
}

// awaitTimeouts waits until n further requests of the writers have failed.
func (r *rig) awaitTimeouts(n int64) {
	r.t.Helper()
	want := r.load.failed.Load() + n
	r.await("requests that time out", func() bool { return r.load.failed.Load() >= want })
}
