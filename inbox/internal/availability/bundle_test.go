package availability_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/inbox/internal/availability"
	"github.com/semel-go/semel/inbox/internal/lanes"
	"github.com/semel-go/semel/internal/testkit"
)

func TestMain(m *testing.M) { testkit.VerifyTestMain(m) }

// testBundle is a consumer without a database. Its messages only call dependencies.
type testBundle struct {
	*availability.Monitor
	dispatcher *lanes.Dispatcher
	intake     *lanes.Intake
	source     *availability.Source
	needs      func(id string) []*breaker.Breaker

	mu             sync.Mutex                // guards the fields below
	calls, handled []string                  // message ids
	down           map[*breaker.Breaker]bool // nil: the database
	poison         string                    // this message makes every dependency fail
	hang           chan struct{}             // if set, calls wait for it or for their deadline
	backlog        []string                  // of the paused source
	paused         bool
	pauses         int
	outages        []string // reported and not ended
}

func setup(gates []*breaker.Breaker, workers int) *testBundle {
	w := &testBundle{dispatcher: lanes.New(workers), down: map[*breaker.Breaker]bool{}}
	w.Monitor = availability.New(availability.Config{
		Dispatcher: w.dispatcher, Gates: gates, Probe: w.probe, Report: w.report,
		HasBacklog: func(*breaker.Breaker) bool { return false },
		Delay:      50 * time.Millisecond, MaxDelay: 5 * time.Second, RetrialDelay: time.Second,
	})
	w.needs = func(string) []*breaker.Breaker { return gates }
	w.source, w.intake = w.newSource(nil)
	return w
}

func (w *testBundle) newSource(drain <-chan struct{}) (*availability.Source, *lanes.Intake) {
	return &availability.Source{Pauser: w, Blocked: func() {}}, lanes.NewIntake(func(e *lanes.Entry) { go w.handle(e, drain) })
}

func (w *testBundle) probe(context.Context) (err error) {
	w.set(func() {
		w.calls = append(w.calls, "probe")
		if w.down[nil] {
			err = errDown
		}
	})
	return err
}

func (w *testBundle) report(_ context.Context, o availability.Outage) func(bool) {
	name := "database"
	if o.Breaker != nil {
		name = o.Breaker.Name()
	}
	w.set(func() { w.outages = append(w.outages, name) })
	return func(bool) {
		w.set(func() { w.outages = slices.DeleteFunc(w.outages, func(s string) bool { return s == name }) })
	}
}

func (w *testBundle) unavailable() (names []string) {
	w.set(func() { names = slices.Clone(w.outages) })
	return names
}

func (w *testBundle) enter(ids ...string) {
	for _, id := range ids {
		w.dispatcher.Enter(&lanes.Entry{Value: id, Intake: w.intake})
	}
}

func (w *testBundle) handle(e *lanes.Entry, drain <-chan struct{}) {
	defer w.dispatcher.Leave(e, nil)
	for id := fmt.Sprint(e.Value); ; {
		err := w.callAll(context.Background(), id)
		switch b := breaker.Of(err); {
		case err == nil:
			w.set(func() { w.handled = append(w.handled, id) })
			return
		case b != nil && b.State() != breaker.Closed:
			w.WaitFor(e, b, err, time.Time{})
		default:
			w.dispatcher.Rest(e)
			time.Sleep(10 * time.Millisecond)
			w.dispatcher.Resume(e)
		}
		select {
		case <-e.Granted():
		case <-drain:
			return
		}
	}
}

func (w *testBundle) Pause() { w.mu.Lock(); w.paused, w.pauses = true, w.pauses+1; w.mu.Unlock() }

func (w *testBundle) Resume() { w.mu.Lock(); w.paused = false; w.mu.Unlock(); go w.deliver() }

func (w *testBundle) deliver() {
	for {
		w.mu.Lock()
		if w.paused || len(w.backlog) == 0 {
			w.mu.Unlock()
			return
		}
		id := w.backlog[0]
		w.backlog = w.backlog[1:]
		w.mu.Unlock()
		w.enter(id)
		time.Sleep(time.Microsecond) // synctest's fake clock
	}
}

var errDown = errors.New("503")

func (w *testBundle) callAll(ctx context.Context, id string) error {
	for _, b := range w.needs(id) {
		err := b.Do(ctx, func(ctx context.Context) error {
			w.mu.Lock()
			w.calls = append(w.calls, id)
			down, hang := w.down[b] || id == w.poison, w.hang
			w.mu.Unlock()
			if hang != nil {
				select {
				case <-hang:
				case <-ctx.Done():
					return ctx.Err()
				}
			}
			if down {
				return errDown
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (w *testBundle) set(change func()) { w.mu.Lock(); defer w.mu.Unlock(); change() }

func (w *testBundle) counts() (calls, handled int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.calls), len(w.handled)
}

// tried returns the calls from index n on.
func (w *testBundle) tried(n int) []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.calls[n:])
}

func (w *testBundle) isPaused() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.paused
}

func (w *testBundle) pausesSoFar() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.pauses
}

// open opens a breaker as its other users would.
func open(b *breaker.Breaker) {
	for b.State() == breaker.Closed {
		_ = b.Do(context.Background(), func(context.Context) error { return errDown })
	}
}

func named(from, n int) (ids []string) {
	for i := range n {
		ids = append(ids, fmt.Sprint("evt_", from+i))
	}
	return ids
}

func (w *testBundle) requireOnce(t *testing.T, n int) {
	t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	require.Len(t, w.handled, n)
	slices.Sort(w.handled)
	require.Len(t, slices.Compact(w.handled), n)
	running, waiting := w.dispatcher.Counts()
	require.Zero(t, running+waiting)
	require.False(t, w.paused)
}
