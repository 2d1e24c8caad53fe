package poller

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// A transaction that rolls back costs a few reads. One that commits costs none after its row is taken.
func TestStoreTx_PollsUntilTheCommit(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		p := defaultPoller()
		p.nextTimerCheck = time.Now().Add(time.Hour)
		p.queue.Expect()
		for _, want := range []int64{10, 10, 20, 40, 80, 160, 320, 640, 1000, 1000} {
			delay := p.delayAfter(0, false, time.Hour)
			require.Equal(t, want, delay.Milliseconds())
			time.Sleep(delay)
		}

		p.queue.Expect()
		require.Equal(t, idlePollDelay, p.delayAfter(1, false, time.Hour))
	})
}
