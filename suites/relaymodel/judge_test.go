package relaymodel_test

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/outbox"
)

const (
	promiseBroken = "PROMISE BROKEN"

	// tracedLines is how much of an aggregate's past a failure shows.
	tracedLines = 40
)

// event is the judge's knowledge of one written event.
type event struct {
	name      string // name is the payload. It identifies the event even under a wrong id.
	id        string
	aggregate aggregate

	// predecessor is the aggregate's previous committed event, or nil.
	predecessor *event

	committed, confirmed bool
}

// judge checks the relay's promises, and remembers the first broken one. It is safe for concurrent use.
type judge struct {
	ordered bool // ordered is set if the publisher keeps the order within a call.

	mu     sync.Mutex // mu guards the fields below, and the events.
	byName map[string]*event
	latest map[aggregate]*event // latest has the last committed event.
	traces map[aggregate][]string
	broken error

	committed, failures, copies int
}

func newJudge(ordered bool) *judge {
	return &judge{ordered: ordered, byName: map[string]*event{}, latest: map[aggregate]*event{}, traces: map[aggregate][]string{}}
}

// checkSent judges a call of Publish regardless of its results, because a broker may store a
// message and still report an error.
//
// An event may be sent once its predecessor is confirmed, or behind it in a call that keeps
// order. A copy may arrive after later events, as the documentation of Relay.Run states.
func (j *judge) checkSent(msgs []*handler.Message) {
	j.mu.Lock()
	defer j.mu.Unlock()
	sentAhead := map[*event]bool{}
	for _, msg := range msgs {
		a, e := aggregateOf(msg), j.byName[string(msg.Payload)]
		j.trace(a, "%s sent", msg.Payload)
		switch {
		case e == nil || !e.committed:
			j.fail(a, "phantom: %s is not committed", msg.Payload)
		case msg.ID != e.id || a != e.aggregate:
			j.fail(a, "changed: %s was written with id %s for %v, and sent with id %s", e.name, e.id, e.aggregate, msg.ID)
		case e.predecessor != nil && !e.predecessor.confirmed && !sentAhead[e.predecessor]:
			j.fail(a, "reordered: %s was sent before %s was confirmed", e.name, e.predecessor.name)
		}
		sentAhead[e] = j.ordered
	}
}

// checkTable requires that each committed event is confirmed, or still unpublished in the table.
// No writer may have committed since the rows were read.
func (j *judge) checkTable(unpublished []row) {
	inTable := map[string]bool{}
	for _, r := range unpublished {
		inTable[r.ID] = true
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, e := range j.byName {
		if e.committed && !e.confirmed && !inTable[e.id] {
			j.fail(e.aggregate, "lost: %s is marked as published or deleted, without a confirmation", e.name)
		}
	}
}

// checkStored judges a message that a real broker has confirmed.
func (j *judge) checkStored(msg *handler.Message, isStored bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if !isStored {
		j.fail(aggregateOf(msg), "lost: %s is confirmed, but the broker does not have it", msg.Payload)
	}
}

// newEvent names the events in the order of their writes, so e7 has seq 7.
func (j *judge) newEvent(a aggregate) *event {
	j.mu.Lock()
	defer j.mu.Unlock()
	e := &event{name: fmt.Sprint("e", len(j.byName)+1), id: outbox.NewID(), aggregate: a}
	j.byName[e.name] = e
	return e
}

func (j *judge) noteCommit(events []*event) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, e := range events {
		e.committed, e.predecessor = true, j.latest[e.aggregate]
		j.latest[e.aggregate] = e
		j.committed++
		j.trace(e.aggregate, "%s committed", e.name)
	}
}

func (j *judge) noteResults(msgs []*handler.Message, errs []error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for i, err := range errs {
		e := j.byName[string(msgs[i].Payload)]
		switch {
		case e == nil: // checkSent has reported it.
		case err != nil:
			j.failures++
			j.trace(e.aggregate, "%s failed: %v", e.name, err)
		case e.confirmed:
			j.copies++
			j.trace(e.aggregate, "%s confirmed again", e.name)
		default:
			e.confirmed = true
			j.trace(e.aggregate, "%s confirmed", e.name)
		}
	}
}

// verdict returns the first broken promise, or nil.
func (j *judge) verdict() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.broken
}

func (j *judge) summary() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return fmt.Sprintf("committed=%d rolled_back=%d failures=%d copies=%d", j.committed, len(j.byName)-j.committed, j.failures, j.copies)
}

// trace adds the time, by which a reader can match the line with the relays' log. The caller holds mu.
func (j *judge) trace(a aggregate, format string, args ...any) {
	j.traces[a] = append(j.traces[a], time.Now().Format("15:04:05.000 ")+fmt.Sprintf(format, args...))
}

// fail keeps only the first broken promise, because later ones may follow from it. The caller holds mu.
func (j *judge) fail(a aggregate, format string, args ...any) {
	if j.broken != nil {
		return
	}
	recent := j.traces[a][max(0, len(j.traces[a])-tracedLines):]
	j.broken = fmt.Errorf("%s: %s\naggregate %v:\n%s", promiseBroken, fmt.Sprintf(format, args...), a, strings.Join(recent, "\n"))
}

func aggregateOf(msg *handler.Message) aggregate {
	return aggregate{kind: outbox.AggregateType(msg), id: string(msg.Key)}
}
