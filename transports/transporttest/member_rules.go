package transporttest

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
)

// memberRules returns the rules for a consumer group with several members, each of which is one source.
func memberRules() []rule {
	return []rule{
		{
			name:     "MembersShare",
			sentence: "Members of one group share the messages, and nothing is lost when one leaves.",
			unless:   "OneActive",
			check:    checkMembersShare,
		},
		{
			name:     "MemberDies",
			sentence: "When a member crashes, the others receive its unsettled messages.",
			needs:    "Abort",
			unless:   "OneActive",
			check:    checkMemberDies,
		},
		{
			name:     "RevokedIsSignalled",
			sentence: "A delivery that its source lost is revoked, and its message is redelivered.",
			needs:    "Revoke",
			check:    checkRevokedIsSignalled,
		},
	}
}

func checkMembersShare(t *testing.T, b *bundle) {
	one, two := b.join(t, SinkConfig{Settle: true}), b.join(t, SinkConfig{Settle: true})
	published := b.publishUntilShared(t, one, two)
	awaitIDs(t, b, published, one.sink, two.sink)

	more := numbered(20)
	b.publish(t, more[:10]...)
	one.stop(t)
	b.publish(t, more[10:]...)
	awaitIDs(t, b, ids(more), one.sink, two.sink)
	two.stop(t)
}

func checkMemberDies(t *testing.T, b *bundle) {
	crashing := b.join(t, SinkConfig{}) // it settles nothing, so the survivor must get all its messages
	var survivor *member
	if b.features.LimitedInFlight {
		// The broker limits the unsettled messages of the whole group. The crashing member may use up that
		// limit, and the survivor would then get nothing. So the test does not wait until both have a message.
		b.publish(t, numbered(3)...)
		crashing.hold(t, 3)
		survivor = b.join(t, SinkConfig{Settle: true})
	} else {
		survivor = b.join(t, SinkConfig{Settle: true})
		b.publishUntilShared(t, crashing, survivor)
	}
	crashing.abort(t)

	awaitIDs(t, b, ids(crashing.sink.Arrived()), survivor.sink)
	survivor.stop(t)
}

func checkRevokedIsSignalled(t *testing.T, b *bundle) {
	b.publish(t, &handler.Message{ID: "evt_1"})
	m := b.join(t, SinkConfig{})
	require.NotNil(t, m.Revoke, "Features.Revoke is declared and the member has no Revoke")
	d := m.next(t)
	require.NotNil(t, d.Revoked)
	select {
	case <-d.Revoked:
		require.Fail(t, "a delivery that was not lost is revoked")
	default:
	}

	m.Revoke()
	select {
	case <-d.Revoked:
	case <-time.After(b.features.Deadline):
		require.Fail(t, "Revoked was not closed", "within %s", b.features.Deadline)
	}
	d.Returned(errRetry) // a sink gives a revoked delivery back to its source

	// After a revocation the first Run may continue or return, so either member may get the message again.
	other := b.join(t, SinkConfig{})
	require.Eventually(t, func() bool { return len(m.sink.Arrived())+len(other.sink.Arrived()) > 1 }, b.features.Deadline, tick,
		"the message was not redelivered")
}

// tick is the polling interval.
const tick = 5 * time.Millisecond

// publishUntilShared publishes messages with new keys until both members have
// received one, because rebalancing takes time. It returns their ids.
func (b *bundle) publishUntilShared(t *testing.T, one, two *member) []string {
	t.Helper()
	deadline := time.NewTimer(b.features.Deadline)
	defer deadline.Stop()
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	var published []string
	for len(one.sink.Arrived()) == 0 || len(two.sink.Arrived()) == 0 {
		id := fmt.Sprintf("shared_%d", len(published))
		b.publish(t, &handler.Message{ID: id, Key: []byte(id)})
		published = append(published, id)
		select {
		case <-ticker.C:
		case <-deadline.C:
			require.Fail(t, "one of two members received no message", "within %s, of %d messages", b.features.Deadline, len(published))
		}
	}
	return published
}

// awaitIDs waits until each id in want has arrived at one of the sinks.
func awaitIDs(t *testing.T, b *bundle, want []string, sinks ...*Sink) {
	t.Helper()
	var missing []string
	arrived := func() bool {
		seen := map[string]bool{}
		for _, s := range sinks {
			for _, msg := range s.Arrived() {
				seen[msg.ID] = true
			}
		}
		missing = missing[:0]
		for _, id := range want {
			if !seen[id] {
				missing = append(missing, id)
			}
		}
		return len(missing) == 0
	}
	deadline := time.NewTimer(b.features.Deadline)
	defer deadline.Stop()
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	for !arrived() {
		select {
		case <-ticker.C:
		case <-deadline.C:
			require.Fail(t, "messages did not arrive", "%d of %d within %s, the first is %.255q", len(missing), len(want), b.features.Deadline, missing[0])
		}
	}
}
