package availability_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/inbox/internal/lanes"
)

func TestOutage_Database(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		w := setup(nil, 8)
		var blocked atomic.Int32
		w.down[nil], w.source.Blocked = true, func() { blocked.Add(1) }
		w.Add(t.Context(), w.source)
		defer w.Remove(w.source)
		e, probed := &lanes.Entry{Intake: lanes.NewIntake(func(*lanes.Entry) {})}, time.Now()
		w.dispatcher.Enter(e)
		w.WaitFor(e, nil, errDown, probed)
		w.enter(named(0, 100)...)

		time.Sleep(10 * time.Minute)
		probes, handled := w.counts()
		require.Zero(t, handled)
		require.InDelta(t, 240, probes, 120, "one probe at a time, with delays of up to 5 s")
		require.Empty(t, e.Granted())
		require.True(t, w.Blocked())
		require.True(t, w.isPaused())
		require.Equal(t, []string{"database"}, w.unavailable())

		w.set(func() { w.down[nil] = false })
		time.Sleep(6 * time.Second)
		require.Len(t, e.Granted(), 1)
		<-e.Granted()
		w.WaitFor(e, nil, errDown, probed)
		require.False(t, w.Blocked(), "a probe from before the recovery begins no outage")
		require.Len(t, e.Granted(), 1)
		w.dispatcher.Leave(e, nil)
		w.requireOnce(t, 100)
		require.Empty(t, w.unavailable())
		require.Equal(t, 1, w.pausesSoFar())
		require.EqualValues(t, 1, blocked.Load())
	})
}
