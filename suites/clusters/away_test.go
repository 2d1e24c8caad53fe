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
func startAway(t *testing.T, s setup, database failing) *harness {
	t.Helper()
	s.failing, s.shortTimeouts = database, true
	h := start(t, s)
	h.pair.Standby.Stop()
	h.pair.Primary.AwaitWaiting(t, 1)
	return h
}

// promoteAbsentStandby ends the situation. The failover must have removed visible rows.
func (h *harness) promoteAbsentStandby() {
	h.t.Helper()
	removed, promoted := h.failover()
	h.note("removed", removed)
	h.awaitResume(promoted)
	h.finish()
	require.Positive(h.t, removed, "the situation did not happen: no commit was visible without the standby")
}

// interrupt ends the waiting commits again and again, for the window and at least ten times.
// So it also meets the commits by which Semel proves earlier ones.
func (h *harness) interrupt(end func(testing.TB) int) {
	h.t.Helper()
	interrupted, began := 0, time.Now()
	h.await("commits to interrupt", func() bool {
		interrupted += end(h.t)
		return interrupted >= 10 && time.Since(began) > window
	})
	h.note("interrupted", interrupted)
	time.Sleep(window)
}

func (h *harness) awaitOutage() {
	h.t.Helper()
	h.await("an outage of the consumer", func() bool {
		return h.total(func(s inbox.Stats) int64 { return s.Outages }) > 0
	})
}

func TestStandbyAway_CommitTimesOut(t *testing.T) {
	h := startAway(t, setup{}, consumersDatabase)

	h.awaitOutage()
	time.Sleep(window)

	h.promoteAbsentStandby()
}

func TestStandbyAway_BackendsTerminated(t *testing.T) {
	h := startAway(t, setup{}, consumersDatabase)

	h.interrupt(h.pair.Primary.TerminateWaiting)

	h.promoteAbsentStandby()
}

// The recovery of the primary makes the commits visible that were waiting.
func TestStandbyAway_PrimaryRestarted(t *testing.T) {
	h := startAway(t, setup{}, consumersDatabase)

	require.NoError(t, h.pair.Primary.Kill())
	require.NoError(t, h.pair.Primary.Start(t.Context()))
	h.pair.Primary.AwaitWaiting(t, 1)
	time.Sleep(window)

	h.promoteAbsentStandby()
}

// An operator cancels the waiting commits, which then succeed with only a warning.
// The consumer must not acknowledge their messages.
func TestStandbyAway_CommitsCancelled(t *testing.T) {
	eachVariant(t, consumerVariants, func(t *testing.T, s setup) {
		h := startAway(t, s, consumersDatabase)

		h.interrupt(h.pair.Primary.CancelWaiting)

		h.promoteAbsentStandby()
	})
}

// Commits time out, and a restarted consumer gets their messages again. It finds
// their records, but must not acknowledge them as duplicates.
func TestStandbyAway_ConsumerRestarted(t *testing.T) {
	eachVariant(t, consumerVariants, func(t *testing.T, s setup) {
		h := startAway(t, s, consumersDatabase)
		h.awaitOutage()

		h.stopConsumers()
		h.startConsumers()
		h.pair.Primary.AwaitWaiting(t, 1)
		time.Sleep(2 * window) // the consumers also join their group

		h.promoteAbsentStandby()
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
	h := startAway(t, s, consumersDatabase)
	time.Sleep(window) // the commits time out

	// The relay's breaker lets few webhooks through, and those may have no record. So the situation resends one too.
	var recorded request
	h.await("a refused webhook whose record is visible", func() (found bool) {
		records := pgserver.Query[[]dedup.ID](t, h.pair.Primary, `SELECT array_agg(message_id) FROM semel.processed_messages`)
		recorded, found = hook.refusedAmong(records)
		return found
	})
	answer := hook.receive(t.Context(), recorded)
	require.Equal(t, http.StatusServiceUnavailable, answer.Code, "PROMISE BROKEN: no standby has the record")

	h.promoteAbsentStandby()
}

// The application's requests time out in COMMIT, which makes their events visible.
// The relay must not publish them.
func TestStandbyAway_WritersTimeOut(t *testing.T) {
	eachVariant(t, relayVariants, func(t *testing.T, s setup) {
		h := startAway(t, s, producersDatabase)

		h.awaitTimeouts(2 * writers)
		time.Sleep(window)

		h.promoteAbsentStandby()
	})
}

// An operator cancels the waiting commits of the application and of the relay.
// The relay must not take its own cancelled commit as a proof.
func TestStandbyAway_WritersCancelled(t *testing.T) {
	eachVariant(t, []variant{plain, relayOnLog}, func(t *testing.T, s setup) {
		h := startAway(t, s, producersDatabase)

		h.interrupt(h.pair.Primary.CancelWaiting)

		h.promoteAbsentStandby()
	})
}

// awaitTimeouts waits until n further requests of the writers have failed.
func (h *harness) awaitTimeouts(n int64) {
	h.t.Helper()
	want := h.load.failed.Load() + n
	h.await("requests that time out", func() bool { return h.load.failed.Load() >= want })
}
