package clusters_test

import (
	"flag"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"testing"
)

var clustersFlag = flag.Bool("clusters", false, "run the situations, as make clusters does")

// finished counts the situations that have printed their count.
var finished atomic.Int64

// begun holds the tests that have called [situation].
var begun sync.Map

func TestMain(m *testing.M) {
	status := m.Run()
	if status == 0 && *clustersFlag && finished.Load() == 0 {
		fmt.Println("no situation ran: RUN matches none, or all were skipped")
		status = 1
	}
	os.Exit(status)
}

// situation skips the test outside "make clusters". A situation that starts servers of
// its own before [start] calls it first.
func situation(t *testing.T) {
	t.Helper()
	if !*clustersFlag {
		t.Skip("a situation: run 'make clusters'")
	}
	if _, again := begun.LoadOrStore(t, true); again {
		return
	}
	t.Cleanup(func() { // without -v, go test is silent about a skip
		if t.Skipped() {
			printLine(t, "SKIPPED, PROVES NOTHING")
		}
	})
}
