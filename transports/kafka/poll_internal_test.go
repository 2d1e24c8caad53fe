package kafka

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Records polled before a rebalance must be queued before the next assignment
// starts. Otherwise that assignment would receive them.
func TestPollBarrier_WaitsForPoll(t *testing.T) {
	t.Parallel()

	var ts pollBarrier
	ts.wait() // before the first poll

	polling, end := ts.begin(t.Context())
	waited := make(chan struct{})
	go func() {
		defer close(waited)
		ts.wait()
	}()
	<-polling.Done() // wait interrupts the poll, which could block for a long time
	select {
	case <-waited:
		require.Fail(t, "the rebalance continued before the records were queued")
	default:
	}
	end()
	<-waited

	ts.wait() // between two polls
	ts.close()
	ts.wait() // after the last
}
