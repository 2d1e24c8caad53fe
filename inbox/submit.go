package inbox

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/schedule"
)

// submission is the tasks of one call that the schedule starts in other goroutines.
type submission struct {
	unsettled sync.Map // the first error of each key
	open      atomic.Int64
	done      chan struct{} // closed when open reaches 0
}

// submitted is the [owner] of one task of a submission.
type submitted struct {
	Result
	of *submission
}

// submit settles tasks and returns their results in order. When ctx ends, it takes back the
// tasks that have not started, and waits for the others.
func (in *Inbox) submit(ctx context.Context, tasks ...*task) []submitted {
	s := &submission{done: make(chan struct{})}
	s.open.Store(int64(len(tasks)))
	owners, entries := make([]submitted, len(tasks)), make([]*schedule.Entry, len(tasks))
	for i, t := range tasks {
		owners[i].of, entries[i] = s, &t.entry
		t.owner, t.Context = &owners[i], ctx
		if t.entry.Shares && !t.needsUserCode() { // a batch would keep its slot while it hashes payloads
			t.Identity = t.identityWithoutUserCode()
		}
	}
	in.schedule.Submit(entries, start)
	select {
	case <-s.done:
	case <-ctx.Done():
		for _, e := range in.schedule.Recall(entries) {
			taskOf(e).owner.conclude(taskOf(e), 0, context.Cause(ctx))
		}
		<-s.done
	}
	return owners
}

// refuse keeps a task from overtaking an unsettled one of its key.
func (o *submitted) refuse(t *task) error {
	if t.Context.Err() != nil {
		return context.Cause(t.Context)
	}
	if cause, ok := o.of.unsettled.Load(t.entry.Key); ok {
		return fmt.Errorf("%w: %w", ErrNotStarted, cause.(error))
	}
	return nil
}

func (o *submitted) conclude(t *task, outcome handler.Outcome, err error) {
	if o.Result = (Result{outcome, err}); err != nil && t.entry.Key != 0 {
		o.of.unsettled.LoadOrStore(t.entry.Key, err)
	}
	t.in.schedule.Leave(&t.entry, nil)
	if o.of.open.Add(-1) == 0 {
		close(o.of.done)
	}
}
