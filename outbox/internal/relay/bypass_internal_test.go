package relay

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/outbox/internal/blocked"
)

// Healthy aggregates wait behind the backlog during the pause between two bypasses. So one scan that has
// waited for the server must not cause a long pause.
func TestBypass_PausesLongOnlyAfterSlowScans(t *testing.T) {
	t.Parallel()

	r, orders, now := &reader{state: &state{}}, &stream{kind: "order"}, time.Now()
	pauseAfter := func(scan time.Duration) time.Duration {
		orders.bypass.from, orders.bypass.began = map[blocked.Aggregate]int64{{}: 1}, now
		now = now.Add(scan)
		r.planBypass(&plan{}, orders, now)
		require.Nil(t, orders.bypass.from, "the bypass has ended")
		return orders.bypass.notBefore.Sub(now)
	}

	require.Equal(t, bypassAfter, pauseAfter(time.Minute))
	require.Equal(t, bypassPauseFactor*time.Second, pauseAfter(time.Second))
	require.Equal(t, bypassPauseFactor*time.Second, pauseAfter(time.Minute), "a second outage")
	require.Equal(t, bypassPauseFactor*time.Minute, pauseAfter(time.Minute), "the scans are slow")
}
