package lease_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/outbox/internal/lease"
)

// A relay renews every 4 s. A late heartbeat makes it renew at once and for long, and spare the
// expired leases of others. Heartbeats on time bring the short lease back.
func TestTerm_FollowsTheHeartbeats(t *testing.T) {
	t.Parallel()

	const short, long = 12 * time.Second, time.Minute
	now := time.Now()
	term := lease.NewTerm(short, long, now)
	beat := func(times int) (renewals []time.Duration) {
		for range times {
			now = now.Add(time.Second)
			if term.IsDue(now) {
				term.Renewed(term.Length(now), now, now)
				renewals = append(renewals, term.Current())
			} else {
				term.Answered(now)
			}
		}
		return renewals
	}
	require.Equal(t, []time.Duration{short, short}, beat(5))
	require.True(t, term.MayTakeExpired(now))

	now = now.Add(2500 * time.Millisecond)
	require.Equal(t, []time.Duration{long}, beat(1))
	require.False(t, term.MayTakeExpired(now))

	now = now.Add(short)
	require.Empty(t, beat(1))
	require.True(t, term.MayTakeExpired(now), "a relay that is always late must still take over")
	require.Equal(t, []time.Duration{long, short}, beat(30))
}

func TestTerm_Fixed(t *testing.T) {
	t.Parallel()

	start := time.Now()
	term, late := lease.NewTerm(time.Minute, time.Minute, start), start.Add(10*time.Second)
	term.Renewed(time.Minute, start, start)
	term.Answered(late)

	require.False(t, term.IsDue(late))
	require.True(t, term.MayTakeExpired(late))
}
