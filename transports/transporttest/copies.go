package transporttest

import (
	"context"
	"sync"

	"github.com/semel-go/semel/handler"
)

// The filter may hide one copy, and one more for every messagesPerCopy messages. That is its allowance.
const messagesPerCopy = 10

// copyFilter hides a broker's own copies from the rules, which are the subtests of this suite; see
// [Features.Duplicates]. A copy is a further delivery of a message that is in flight or settled. A faulty
// source causes copies too, but of most messages. So the filter hides only a few, and the rules see the rest.
//
// All members of a group share one filter. Its zero value is ready, and it is safe for concurrent use.
type copyFilter struct {
	// mu guards the fields below, and those of the originals.
	mu        sync.Mutex
	originals map[content]*original
	hidden    int // the number of copies hidden so far
}

// content is equal for a message and its copies.
type content struct{ id, payload string }

// original is the latest delivery of a message that was no copy.
type original struct {
	sink    *Sink // the sink that received the delivery
	hasCopy bool  // a copy is hidden already, so the filter hides no second one

	// The answer to a delivery is its call of Settled or Returned. answered is closed when one of the two
	// flags is set.
	answered          chan struct{}
	settled, returned bool
}

// filteredSink is the sink of one member behind the filter.
type filteredSink struct {
	filter *copyFilter
	sink   *Sink
}

// Deliver passes d to the member's sink, unless d is a copy that the filter hides. For an original, it also
// records the answer, which a hidden copy will share.
func (s filteredSink) Deliver(ctx context.Context, d *handler.Delivery) error {
	if isIncomplete(d) { // the sink reports this fault
		return s.sink.Deliver(ctx, d)
	}
	o, isCopy := s.filter.originalOf(d.Message, s.sink)
	if isCopy {
		if !s.filter.hide(o) {
			return s.sink.Deliver(ctx, d)
		}
		go s.filter.answerCopy(ctx, o, d)
		return nil
	}

	watched := *d
	watched.Settled = func() {
		s.filter.answer(o, true)
		d.Settled()
	}
	watched.Returned = func(err error) {
		s.filter.answer(o, false)
		d.Returned(err)
	}
	err := s.sink.Deliver(ctx, &watched)
	if err != nil {
		s.filter.answer(o, false)
	}
	return err
}

// originalOf returns the delivery that msg is a copy of. If there is none, msg becomes the original.
func (f *copyFilter) originalOf(msg *handler.Message, sink *Sink) (o *original, isCopy bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	key := content{msg.ID, string(msg.Payload)}
	if o := f.originals[key]; o != nil && !o.returned {
		return o, true
	}
	if f.originals == nil {
		f.originals = map[content]*original{}
	}
	f.originals[key] = &original{sink: sink, answered: make(chan struct{})}
	return f.originals[key], false
}

// hide reports whether a copy of o is within the allowance, and then counts it.
func (f *copyFilter) hide(o *original) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if o.hasCopy || f.hidden > len(f.originals)/messagesPerCopy {
		return false
	}
	o.hasCopy = true
	f.hidden++
	return true
}

// answerCopy waits for the answer to the original, and gives the hidden copy d the same answer. Settling the
// copy earlier could make the broker delete a message that the rule is about to return.
func (f *copyFilter) answerCopy(ctx context.Context, o *original, d *handler.Delivery) {
	select {
	case <-o.answered:
	case <-ctx.Done():
	}
	f.mu.Lock()
	settled := o.settled
	if !settled { // the same copy will arrive again
		o.hasCopy = false
		f.hidden--
	}
	f.mu.Unlock()
	if settled {
		d.Settled()
	} else {
		d.Returned(errRetry)
	}
}

func (f *copyFilter) answer(o *original, settled bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	o.answer(settled)
}

// abandon treats the deliveries of a crashed member as returned.
func (f *copyFilter) abandon(crashed *Sink) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, o := range f.originals {
		if o.sink == crashed {
			o.answer(false)
		}
	}
}

// answer records the first answer. The caller holds the filter's mutex.
func (o *original) answer(settled bool) {
	if !o.settled && !o.returned {
		o.settled, o.returned = settled, !settled
		close(o.answered)
	}
}
