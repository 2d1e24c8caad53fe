package systemtest_test

import (
	"context"
	"errors"
	"sync"

	"github.com/semel-go/semel/handler"
)

// rowHeader names a test message whose id is unusable.
const rowHeader = "row"

// nameOf returns a message's rowHeader, or else its id.
func nameOf(msg *handler.Message) string {
	if row, ok := msg.Headers.First(rowHeader); ok {
		return string(row)
	}
	return msg.ID
}

// tap counts the deliveries between a source and the engine. It is safe for
// concurrent use.
type tap struct {
	handler.Source
	handler.Pauser

	mu        sync.Mutex // guards the fields below
	delivered map[string]int
	settled   map[string]int
	returned  map[string]int
	sums      passed
}

// passed holds the totals of a tap.
type passed struct{ delivered, settled, returned int }

func newTap(src handler.Source) *tap {
	return &tap{
		Source: src, Pauser: src.(handler.Pauser),
		delivered: map[string]int{}, settled: map[string]int{}, returned: map[string]int{},
	}
}

// Run implements [handler.Source].
func (tp *tap) Run(ctx context.Context, sink handler.Sink) error {
	return tp.Source.Run(ctx, tappedSink{sink, tp})
}

// KeepsOrder implements [handler.OrderedSource].
func (tp *tap) KeepsOrder() error { return tp.Source.(handler.OrderedSource).KeepsOrder() }

// PauseRecalls implements [handler.RecallingPauser].
func (tp *tap) PauseRecalls() bool {
	r, ok := tp.Source.(handler.RecallingPauser)
	return ok && r.PauseRecalls()
}

// Backlog implements [handler.BacklogSource].
func (tp *tap) Backlog(ctx context.Context) (map[string]int64, error) {
	if src, ok := tp.Source.(handler.BacklogSource); ok {
		return src.Backlog(ctx)
	}
	return nil, errors.ErrUnsupported
}

func (tp *tap) count(counts map[string]int, sum *int, name string, by int) {
	tp.mu.Lock()
	defer tp.mu.Unlock()
	counts[name] += by
	*sum += by
}

// passed returns the sums.
func (tp *tap) passed() passed {
	tp.mu.Lock()
	defer tp.mu.Unlock()
	return tp.sums
}

// inFlight is how many deliveries the engine has.
func (tp *tap) inFlight() int {
	p := tp.passed()
	return p.delivered - p.settled - p.returned
}

// deliveries is how often a message was delivered.
func (tp *tap) deliveries(name string) int {
	tp.mu.Lock()
	defer tp.mu.Unlock()
	return tp.delivered[name]
}

// mostReturns returns the highest return count of any message.
func (tp *tap) mostReturns() int {
	tp.mu.Lock()
	defer tp.mu.Unlock()
	most := 0
	for _, n := range tp.returned {
		most = max(most, n)
	}
	return most
}

type tappedSink struct {
	sink handler.Sink
	tap  *tap
}

// Deliver implements [handler.Sink]. It counts a delivery and its result.
func (s tappedSink) Deliver(ctx context.Context, d *handler.Delivery) error {
	tp := s.tap
	name := nameOf(d.Message)
	tapped := *d
	tapped.Settled = func() {
		tp.count(tp.settled, &tp.sums.settled, name, 1) // count first, so that every acknowledged message is counted
		d.Settled()
	}
	tapped.Returned = func(err error) {
		tp.count(tp.returned, &tp.sums.returned, name, 1)
		d.Returned(err)
	}
	tp.count(tp.delivered, &tp.sums.delivered, name, 1) // count first: the message can be settled before Deliver returns
	err := s.sink.Deliver(ctx, &tapped)
	if err != nil {
		tp.count(tp.delivered, &tp.sums.delivered, name, -1)
	}
	return err
}
