package inbox

import (
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// An idle goroutine runs the next function. The pool of Process has no end, so
// its goroutines must exit by themselves.
func TestGoroutinePool_WaitsForWorkOnlyBriefly(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		c := newGoroutinePool(nil)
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

		time.Sleep(time.Second + goroutineIdleTimeout/2)
		for range 100 {
			require.True(t, hasIdleGoroutine())
		}
		time.Sleep(goroutineIdleTimeout)
		require.False(t, hasIdleGoroutine())
	})
}

// A function that exits its goroutine or never returns blocks no other
// function.
func TestGoroutinePool_LosesGoroutines(t *testing.T) {
	t.Parallel()

	ended := make(chan struct{})
	defer close(ended)
	c := newGoroutinePool(ended)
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
