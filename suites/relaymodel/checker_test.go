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

// event is the checker's knowledge of one written event.
type event struct {
	name      string // name is the payload. It identifies the event even under a wrong id.
	id        string
	aggregate aggregate

	// predecessor is the aggregate's previous committed event, or nil.
	predecessor *event

	committed, confirmed bool
}

// checker verifies the relay's promises, and remembers the first broken one. It is safe for concurrent use.
type checker struct {
	ordered bool // ordered is set if the publisher keeps the order within a call.

	mu     sync.Mutex // mu guards the fields below, and the events.
	byName map[string]*event
	latest map[aggregate]*event // latest has the last committed event.
	traces map[aggregate][]string
	broken error

	committed, failures, copies int
}

func newChecker(ordered bool) *checker {
	return &checker{ordered: ordered, byName: map[string]*event{}, latest: map[aggregate]*event{}, traces: map[aggregate][]string{}}
}

// checkSent checks a call of Publish regardless of its results, because a broker may store a
// message and still report an error.
//
// An event may be sent once its predecessor is confirmed, or behind it in a call that keeps
// order. A copy may arrive after later events, as the documentation of Relay.Run states.
func (c *checker) checkSent(msgs []*handler.Message) {
	c.mu.Lock()
	defer c.mu.Unlock()
	sentAhead := map[*event]bool{}
	for _, msg := range msgs {
		a, e := aggregateOf(msg), c.byName[string(msg.Payload)]
		c.trace(a, "%s sent", msg.Payload)
		switch {
		case e == nil || !e.committed:
			c.fail(a, "phantom: %s is not committed", msg.Payload)
		case msg.ID != e.id || a != e.aggregate:
			c.fail(a, "changed: %s was written with id %s for %v, and sent with id %s", e.name, e.id, e.aggregate, msg.ID)
		case e.predecessor != nil && !e.predecessor.confirmed && !sentAhead[e.predecessor]:
			c.fail(a, "reordered: %s was sent before %s was confirmed", e.name, e.predecessor.name)
		}
		sentAhead[e] = c.ordered
	}
}

// checkTable requires that each committed event is confirmed, or still unpublished in the table.
// No writer may have committed since the rows were read.
func (c *checker) checkTable(unpublished []row) {
	inTable := map[string]bool{}
	for _, r := range unpublished {
		inTable[r.ID] = true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range c.byName {
		if e.committed && !e.confirmed && !inTable[e.id] {
			c.fail(e.aggregate, "lost: %s is marked as published or deleted, without a confirmation", e.name)
		}
	}
}

// checkStored checks a message that a real broker has confirmed.
func (c *checker) checkStored(msg *handler.Message, isStored bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !isStored {
		c.fail(aggregateOf(msg), "lost: %s is confirmed, but the broker does not have it", msg.Payload)
	}
}

// newEvent names the events in the order of their writes, so e7 has seq 7.
func (c *checker) newEvent(a aggregate) *event {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := &event{name: fmt.Sprint("e", len(c.byName)+1), id: outbox.NewID(), aggregate: a}
	c.byName[e.name] = e
	return e
}

func (c *checker) noteCommit(events []*event) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range events {
		e.committed, e.predecessor = true, c.latest[e.aggregate]
		c.latest[e.aggregate] = e
		c.committed++
		c.trace(e.aggregate, "%s committed", e.name)
	}
}

func (c *checker) noteResults(msgs []*handler.Message, errs []error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, err := range errs {
		e := c.byName[string(msgs[i].Payload)]
		switch {
		case e == nil: // checkSent has reported it.
		case err != nil:
			c.failures++
			c.trace(e.aggregate, "%s failed: %v", e.name, err)
		case e.confirmed:
			c.copies++
			c.trace(e.aggregate, "%s confirmed again", e.name)
		default:
			e.confirmed = true
			c.trace(e.aggregate, "%s confirmed", e.name)
		}
	}
}

// verdict returns the first broken promise, or nil.
func (c *checker) verdict() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.broken
}

func (c *checker) summary() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return fmt.Sprintf("committed=%d rolled_back=%d failures=%d copies=%d", c.committed, len(c.byName)-c.committed, c.failures, c.copies)
}

// trace adds the time, by which a reader can match the line with the relays' log. The caller holds mu.
func (c *checker) trace(a aggregate, format string, args ...any) {
	c.traces[a] = append(c.traces[a], time.Now().Format("15:04:05.000 ")+fmt.Sprintf(format, args...))
}

// fail keeps only the first broken promise, because later ones may follow from it. The caller holds mu.
func (c *checker) fail(a aggregate, format string, args ...any) {
	if c.broken != nil {
		return
	}
	recent := c.traces[a][max(0, len(c.traces[a])-tracedLines):]
	c.broken = fmt.Errorf("%s: %s\naggregate %v:\n%s", promiseBroken, fmt.Sprintf(format, args...), a, strings.Join(recent, "\n"))
}

func aggregateOf(msg *handler.Message) aggregate {
	return aggregate{kind: outbox.AggregateType(msg), id: string(msg.Key)}
}
