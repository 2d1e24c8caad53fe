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

// An outage outlasted leases that were fixed or already long. The first relay to return took the
// shards of the others, and sent their confirmed events again.
func TestTerm_OutageOutlastsTheLease(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name                      string
		short, long, outage, wait time.Duration
	}{
		{name: "Fixed", short: time.Minute, long: time.Minute, outage: 70 * time.Second, wait: 12 * time.Second},
		{name: "RenewalWasDue", short: time.Minute, long: time.Minute, outage: 40 * time.Second, wait: 12 * time.Second},
		{name: "AlreadyLong", short: 12 * time.Second, long: time.Minute, outage: time.Hour, wait: 12 * time.Second},
		{name: "Brief", short: 2 * time.Second, long: 2 * time.Second, outage: 2500 * time.Millisecond, wait: 2 * time.Second},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			start := time.Now()
			term, back := lease.NewTerm(tt.short, tt.long, start), start.Add(tt.outage)
			term.Renewed(tt.long, start, start)

			term.Renewed(tt.long, back, back)

			for now := back; now.Before(back.Add(tt.wait)); now = now.Add(time.Second / 4) {
				term.Answered(now)
				require.False(t, term.MayTakeExpired(now))
			}
			require.True(t, term.MayTakeExpired(back.Add(tt.wait)), "the shards of a dead relay must be taken")
		})
	}
}
