package health_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/operator/history"
)

func TestJudge_Lag(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name                 string
		then, now, perMinute int64
		resumedAgo           time.Duration
		want                 bool
	}{
		{name: "FallsBehind", then: 5000, now: 6000, perMinute: 100, want: true},
		{name: "StandsStill", then: 5000, now: 5000, want: true},
		{name: "CatchesUp", then: 5000, now: 4000, perMinute: 100},
		{name: "Busy", then: 5000, now: 6000, perMinute: 10_000},
		{name: "TransactionMarkers", then: 200, now: 200},
		{name: "NotCountedThen", then: -1, now: 6000},
		{name: "NotCountedNow", then: 5000, now: -1},
		{name: "JustResumed", then: 5000, now: 6000, perMinute: 100, resumedAgo: 5 * time.Minute},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			at := time.Date(2026, 1, 1, 12, 0, 30, 0, time.UTC)
			c := &health.Consumer{Name: "shipping", Running: true, Sample: health.Sample{At: at, InBroker: tt.now, HasBroker: tt.now >= 0}}
			if tt.resumedAgo > 0 {
				c.Operator.ResumedAt = at.Add(-tt.resumedAgo)
			}
			for ago := 20 * time.Minute; ago > 0; ago -= time.Minute {
				c.Minutes = append(c.Minutes, history.Figure{At: at.Add(-ago).Truncate(time.Minute), Handled: tt.perMinute, InBroker: tt.then})
			}

			found := health.Judge(&health.State{At: at, Consumers: []*health.Consumer{c}})

			require.Equal(t, tt.want, slices.ContainsFunc(found, func(c health.Concern) bool { return c.Kind == health.Lagging }))
		})
	}
}
