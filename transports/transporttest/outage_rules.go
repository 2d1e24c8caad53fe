package transporttest

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
)

const (
	// askTimeout is the deadline with which the inbox calls Backlog.
	askTimeout = 2 * time.Second

	// askEvery is the polling interval for a state that costs the broker a request.
	askEvery = 100 * time.Millisecond
)

// outageRules returns the rules on a source's backlog, and on a broker that is unavailable or has lost its queue.
func outageRules() []rule {
	return []rule{
		{
			name:     "BacklogIsCounted",
			sentence: "Backlog is above zero while messages wait in the broker, and zero when all are settled.",
			needs:    "Backlog",
			check:    checkBacklogIsCounted,
		},
		{
			name:     "SourceOutlastsOutage",
			sentence: "Run waits out an outage of the broker, and then delivers the unsettled messages and new ones.",
			check:    checkSourceOutlastsOutage,
		},
		{
			name:     "PublisherOutlastsOutage",
			sentence: "In an outage Publish fails with an error that is not permanent, and afterwards it works again.",
			check:    checkPublisherOutlastsOutage,
		},
		{
			name:     "OutageIsReported",
			sentence: "Backlog returns an error marked by BrokerDown during an outage, and none after it.",
			needs:    "Backlog",
			check:    checkOutageIsReported,
		},
		{
			name:     "DeletionIsReported",
			sentence: "After its queue is deleted, Run returns an error, or Backlog returns one marked by BrokerDown.",
			needs:    "Backlog",
			check:    checkDeletionIsReported,
		},
	}
}

func checkBacklogIsCounted(t *testing.T, b *bundle) {
	idle := &member{Member: b.NewMember(t)}
	_, _ = idle.backlog(t) // it must be safe before Run
	m := b.run(t, idle.Member, SinkConfig{Limit: 1})

	// A source need not count the messages that it has prefetched, so publish until some remain in the broker.
	published := 0
	b.await(t, "a backlog", func() bool {
		msgs := make([]*handler.Message, 50)
		for i := range msgs {
			msgs[i] = &handler.Message{ID: fmt.Sprintf("evt_%d", published), Key: fmt.Appendf(nil, "key_%d", published)}
			published++
		}
		b.publish(t, msgs...)
		n, err := m.backlog(t)
		return err == nil && n > 0
	})
	m.collect(t, published)

	b.await(t, "an empty backlog", func() bool {
		n, err := m.backlog(t)
		return err == nil && n == 0
	})
	m.stop(t)
	_, _ = m.backlog(t) // and after Run
}

func checkSourceOutlastsOutage(t *testing.T, b *bundle) {
	requireFault(t, "Interrupt", b.Interrupt != nil)
	b.publish(t, &handler.Message{ID: "evt_1"})
	m := b.join(t, SinkConfig{})
	held := m.next(t)

	restore := b.Interrupt()
	held.Returned(errRetry)
	ended := m.hasEnded(quiet)
	restore()

	require.False(t, ended, "Run returned during the outage")
	b.republish(t, &handler.Message{ID: "evt_2"})
	for missing := map[string]bool{"evt_1": true, "evt_2": true}; len(missing) > 0; {
		delete(missing, m.collect(t, 1)[0].ID) // an outage can cause copies
	}
}

func checkPublisherOutlastsOutage(t *testing.T, b *bundle) {
	requireFault(t, "Interrupt", b.Interrupt != nil)
	b.publish(t, &handler.Message{ID: "evt_1"})
	msg := &handler.Message{ID: "evt_2"}

	restore := b.Interrupt()
	ctx, cancel := context.WithTimeout(t.Context(), askTimeout)
	defer cancel()
	err := b.Publisher.Publish(ctx, []*handler.Message{msg})[0]
	restore()

	require.Error(t, err, "a message was confirmed during the outage")
	require.False(t, handler.IsPermanent(err), "the error of an outage is permanent: %v", err)
	require.True(t, handler.IsUnavailable(err), "the error of an outage is marked neither by BrokerDown nor by Unavailable: %v", err)
	b.republish(t, msg)
	awaitIDs(t, b, []string{"evt_1", "evt_2"}, b.join(t, SinkConfig{Settle: true}).sink)
}

func checkOutageIsReported(t *testing.T, b *bundle) {
	requireFault(t, "Interrupt", b.Interrupt != nil)
	m := b.joinWorking(t)

	restore := b.Interrupt()
	func() {
		defer restore()
		b.await(t, "the report of the outage", func() bool { return m.isDown(t) })
	}()

	b.await(t, "the end of the report", func() bool {
		_, err := m.backlog(t)
		return err == nil
	})
}

func checkDeletionIsReported(t *testing.T, b *bundle) {
	requireFault(t, "Delete", b.Delete != nil)
	m := b.joinWorking(t)

	b.Delete()

	b.await(t, "the report of the deletion", func() bool { return m.isDown(t) || m.hasEnded(tick) && m.err != nil })
}

// requireFault skips the test unless the field of [Transport] with this name is set.
func requireFault(t *testing.T, field string, isSet bool) {
	t.Helper()
	if !isSet {
		t.Skipf("the transport does not set Transport.%s", field)
	}
}

// joinWorking returns a member that has received a message, and settles all that it gets.
func (b *bundle) joinWorking(t *testing.T) *member {
	t.Helper()
	b.publish(t, &handler.Message{ID: "evt_1"})
	m := b.join(t, SinkConfig{Settle: true})
	awaitIDs(t, b, []string{"evt_1"}, m.sink)
	return m
}

// republish publishes msg until the broker confirms it, as a relay does after an outage.
func (b *bundle) republish(t *testing.T, msg *handler.Message) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), b.features.Deadline)
	defer cancel()
	b.await(t, "a confirmation after the outage", func() bool { return b.Publisher.Publish(ctx, []*handler.Message{msg})[0] == nil })
}

// await calls reached until it returns true, and fails the test after [Features.Deadline].
func (b *bundle) await(t *testing.T, what string, reached func() bool) {
	t.Helper()
	for deadline := time.Now().Add(b.features.Deadline); !reached(); time.Sleep(askEvery) {
		require.True(t, time.Now().Before(deadline), "waited %s for %s", b.features.Deadline, what)
	}
}

// backlog returns the sum of the member's backlogs.
func (m *member) backlog(t *testing.T) (total int64, err error) {
	t.Helper()
	source, ok := m.Source.(handler.BacklogSource)
	require.True(t, ok, "Features.Backlog is declared and %T does not implement handler.BacklogSource", m.Source)
	ctx, cancel := context.WithTimeout(t.Context(), askTimeout)
	defer cancel()
	backlogs, err := source.Backlog(ctx)
	for _, n := range backlogs {
		total += n
	}
	return total, err
}

func (m *member) isDown(t *testing.T) bool {
	t.Helper()
	_, err := m.backlog(t)
	return handler.IsBrokerDown(err)
}
