package kafka

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Records polled before a rebalance must be queued before the next assignment
// starts. Otherwise that assignment would receive them.
func TestPollSync_WaitsForPoll(t *testing.T) {
	t.Parallel()

	var polls pollSync
	polls.wait() // before the first poll

	polling, end := polls.begin(t.Context())
	waited := make(chan struct{})
	go func() {
		defer close(waited)
		polls.wait()
	}()
	<-polling.Done() // wait interrupts the poll, which could block for a long time
	select {
	case <-waited:
		require.Fail(t, "the rebalance continued before the records were queued")
	default:
	}
	end()
	<-waited

	polls.wait() // between two polls
	polls.close()
	polls.wait() // after the last
}
