// Package wire defines the protocol between a campaign and its children, with
// one JSON value per line. A child reads orders from standard input and writes
// reports to standard output. The memory broker uses two more pipes, for
// messages and acknowledgements. [Main] is the child's side of the protocol.
//
// A campaign also runs children that were built from the last release. So a
// field, a kind or a point may be added, but never renamed.
package wire

import (
	"strconv"

	"github.com/semel-go/semel/handler"
)

// File descriptors of the memory broker's pipes in a child.
const (
	MessagesFD = 3
	AnswersFD  = 4
)

// Setup is the first line that a child reads.
type Setup struct {
	Broker Broker

	// Schema holds Semel's tables and the effects.
	Schema string

	// Consumer names the consumer, and also its Kafka group.
	Consumer string

	// Topic names the topic or queue.
	Topic string

	// Single says that the queue has a single active consumer.
	Single bool

	// Strict keeps the order of a key across failures.
	Strict bool

	// Backlogs makes the messages meet rate limits, for which they wait in the inbox.
	Backlogs bool `json:"Lines"` // the name that the processes of an older revision read

	// WorkAhead is how many messages of the inbox a worker takes; 0 is the default.
	WorkAhead int

	// Workers is how many handlers run at once; 0 is the default.
	Workers int `json:",omitempty"`

	// MaxBatch is that of the inbox.
	MaxBatch int `json:",omitempty"`

	// Provider is the provider's URL.
	Provider string `json:",omitempty"`

	// Archive is the archive directory.
	Archive string `json:",omitempty"`

	// Replication, if set, is the URL of the database whose log a relay follows.
	Replication string `json:",omitempty"`
}

// Order arms a child. Skip messages pass Point, and the next one is held there.
// An empty Point disarms the child.
type Order struct {
	Point Point
	Skip  int

	// Hold is the element of [Point.Moments] at which the message is held. For
	// Stopped, it is the point at which the process stops.
	Hold Point
}

// Report describes a step of a message copy in a child, or of events in a
// relay.
type Report struct {
	Kind   Kind
	Copy   int
	Leased int      `json:",omitempty"`
	IDs    []string `json:",omitempty"`
}

// Kind is the type of a report.
type Kind string

// The kinds of reports.
const (
	Delivered Kind = "delivered" // the source hands the copy to the engine
	Refused   Kind = "refused"   // the engine did not take it
	Settled   Kind = "settled"   // the engine calls Settled
	Acked     Kind = "acked"     // the source's Settled has returned
	Returned  Kind = "returned"  // the engine calls Returned
	Leased    Kind = "leased"    // the number of leased inbox messages has changed
	Shortcut  Kind = "shortcut"  // a read has proved a duplicate, which needed no claim
	Armed     Kind = "armed"     // an order was applied
	Holding   Kind = "holding"   // held for MidDrain: send SIGTERM now
	Reached   Kind = "reached"   // held at the armed point: kill the process now
)

// The kinds of reports of a relay, in addition to Reached.
const (
	Sending  Kind = "sending"  // the events are handed to the publisher
	FromLog  Kind = "from-log" // Copy events were loaded because the log announced them
	Noted    Kind = "noted"    // they are marked as published
	Doubtful Kind = "doubtful" // the publisher did not confirm them, or another relay owned them by then
)

// Frame is a delivery sent to a child.
type Frame struct {
	Number  int
	Message *handler.Message
}

// Answer is a child's reply to a frame.
type Answer struct {
	Number int

	// Settled is false if the engine returned the message.
	Settled bool
}

// headerCopy tells the copies of a message apart. It is not part of the
// message's identity.
const headerCopy = "chaos-copy"

// CopyHeader is the header of the n-th copy that was published.
func CopyHeader(n int) handler.Header {
	return handler.Header{Name: headerCopy, Value: []byte(strconv.Itoa(n))}
}

// CopyOf reads the number of a copy, -1 if it has none.
func CopyOf(msg *handler.Message) int {
	value, _ := msg.Headers.First(headerCopy)
	n, err := strconv.Atoi(string(value))
	if err != nil {
		return -1
	}
	return n
}
