package blame_test

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/outbox/internal/blame"
)

var (
	errRefused = errors.New("refused")
	retries    = blame.Retries{Delay: time.Second, MaxDelay: time.Second, MaxAge: time.Hour}
)

// An event that always times out is a suspect first, then has a minute of grace, and then spends attempts.
func TestDecide_EventThatLooksLikeAnOutage(t *testing.T) {
	t.Parallel()

	var j blame.Judge
	h, now := &blame.History{}, time.Now()
	failAfter := func(d time.Duration) blame.Verdict {
		now = now.Add(d)
		return j.Decide(h, blame.Failure{Err: errRefused, Ticket: j.Ticket(), Symptom: 1, ClaimsOutage: true}, retries, now)
	}

	require.Equal(t, blame.Verdict{Kind: blame.Doubt, Outage: errRefused}, failAfter(0))
	require.Equal(t, blame.Doubt, failAfter(time.Hour).Kind, "time alone proves nothing")
	require.False(t, j.WorthRetrying(h))

	j.Confirm(nil, j.Ticket())
	require.True(t, j.WorthRetrying(h))
	require.Equal(t, blame.Verdict{Kind: blame.Grace}, failAfter(0))
	require.True(t, h.IsSuspect())

	require.Equal(t, blame.Verdict{Kind: blame.Spend, Age: time.Minute}, failAfter(time.Minute))
	require.False(t, h.IsSuspect())
}

func TestDecide_ManyFailuresInARow(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name  string
		err   error
		limit int
	}{
		{"Permanent", handler.Permanent(errRefused), 10},
		{"Other", errRefused, 100},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			var j blame.Judge
			fail := func() blame.Verdict {
				return j.Decide(&blame.History{}, blame.Failure{Err: tt.err, Ticket: j.Ticket()}, retries, time.Now())
			}
			for range tt.limit {
				require.Equal(t, blame.Spend, fail().Kind)
			}
			verdict := fail()
			require.Equal(t, blame.Doubt, verdict.Kind)
			require.ErrorContains(t, verdict.Outage, "in a row: "+tt.err.Error())
			require.False(t, handler.IsPermanent(verdict.Outage))

			j.Confirm(nil, j.Ticket())
			require.Equal(t, blame.Spend, fail().Kind)
		})
	}
}

// Events wait for a partition, and then nothing is confirmed any more. They spend no attempt, and
// fall back to single trials. Once one of them is confirmed, the others are due.
func TestDecide_Blameless(t *testing.T) {
	t.Parallel()

	var j blame.Judge
	a, b, now := &blame.History{}, &blame.History{}, time.Now()
	fail := func(h *blame.History, othersConfirmed bool) blame.Kind {
		now = now.Add(time.Hour)
		return j.Decide(h, blame.Failure{Err: errRefused, Ticket: j.Ticket(), Blameless: true, OthersConfirmed: othersConfirmed}, retries, now).Kind
	}
	require.Equal(t, blame.Doubt, fail(a, false))
	require.Equal(t, blame.Grace, fail(a, true))
	require.Equal(t, blame.Grace, fail(b, true))
	require.True(t, j.WorthRetrying(a))

	for range 100 {
		require.Equal(t, blame.Grace, fail(a, false))
	}
	require.False(t, j.WorthRetrying(a))
	require.NotZero(t, a.Due())

	j.Confirm(b, j.Ticket())
	require.True(t, j.WorthRetrying(a))
	require.Zero(t, a.Due())
}
