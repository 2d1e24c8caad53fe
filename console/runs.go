package console

import (
	"crypto/rand"
	"errors"
	"slices"
	"sync"

	"github.com/semel-go/semel/internal/operator/retrying"
)

// maxRuns is the number of runs that a console remembers.
const maxRuns = 100

// errUnknownRun is the error of a run that this console does not remember.
var errUnknownRun = errors.New("the console was restarted, or another replica did the work")

// groupRun is one "Run now" of a group of waiting messages. It may outlast its request.
type groupRun struct {
	id string

	// ended is closed when result and err are set.
	ended  chan struct{}
	result retrying.Result
	err    error
}

// groupRuns has the latest runs of this console, so that a later page can show their results. The zero value is
// ready to use.
type groupRuns struct {
	// mu guards latest.
	mu     sync.Mutex
	latest []*groupRun
}

// add returns a new run.
func (all *groupRuns) add() *groupRun {
	run := &groupRun{id: rand.Text(), ended: make(chan struct{})}
	all.mu.Lock()
	defer all.mu.Unlock()
	all.latest = append(all.latest[max(len(all.latest)+1-maxRuns, 0):], run)
	return run
}

// resultOf returns the result of the run with an id, or nil if that run has not ended.
func (all *groupRuns) resultOf(id string) (*retrying.Result, error) {
	all.mu.Lock()
	defer all.mu.Unlock()
	i := slices.IndexFunc(all.latest, func(run *groupRun) bool { return run.id == id })
	if i < 0 {
		return nil, errUnknownRun
	}
	select {
	case <-all.latest[i].ended:
		return &all.latest[i].result, all.latest[i].err
	default:
		return nil, nil
	}
}
