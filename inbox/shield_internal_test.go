package inbox

import (
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// An idle goroutine runs the next function. The crew of Process has no end, so
// its goroutines must exit by themselves.
func TestCrew_WaitsForWorkOnlyBriefly(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		c := newCrew(nil)
		hasIdleGoroutine := func() bool {
			synctest.Wait()
			select {
			case c.work <- func() {}:
				return true
			default:
				return false
			}
		}
		c.do(func() { time.Sleep(time.Second) })

		time.Sleep(time.Second + crewIdle/2)
		for range 100 {
			require.True(t, hasIdleGoroutine())
		}
		time.Sleep(crewIdle)
		require.False(t, hasIdleGoroutine())
	})
}

// A function that exits its goroutine or never returns blocks no other
// function.
func TestCrew_LosesGoroutines(t *testing.T) {
	t.Parallel()

	ended := make(chan struct{})
	defer close(ended)
	c := newCrew(ended)
	stuck := make(chan struct{})
	defer close(stuck)
	var done sync.WaitGroup
	for range 10 {
		done.Add(2)
		c.do(func() { defer done.Done(); runtime.Goexit() })
		c.do(func() { <-stuck })
		c.do(done.Done)
	}
	done.Wait()
}
