package wire

import (
	"fmt"
	"slices"
	"strings"
)

// Point is a processing step at which a process can be killed.
type Point string

// The points, in the order in which a message reaches them.
const (
	AfterClaim   Point = "after-claim"   // the message's record is written, but not committed
	AfterHandler Point = "after-handler" // the handler returned nil
	BeforeCommit Point = "before-commit" // COMMIT is about to be sent
	AfterCommit  Point = "after-commit"  // the database has confirmed the commit
	BeforeAck    Point = "before-ack"    // the engine has settled it, before the source is notified
	AfterAck     Point = "after-ack"     // the source has acknowledged it
	MidDrain     Point = "mid-drain"     // this message delays the shutdown
)

// InBacklog is reached when a message joins the backlog of a rate limit, or runs from there.
// Its consumers use BestEffort, where only the backlog keeps the order.
// The value must be the one that the processes of an older revision know.
const InBacklog Point = "in-line"

// The inbox points name an operation on the held message. The moment within it
// is random: see [Point.Moments].
const (
	Stored     Point = "stored"      // its quick attempts are exhausted, and it is stored for a retry
	Behind     Point = "behind"      // it is stored behind others of its key
	Parked     Point = "parked"      // it is dead and blocks its key
	MidReplay  Point = "mid-replay"  // an operator replayed it, and it succeeds
	MidRelease Point = "mid-release" // it leaves the inbox, and the next of its key may run

	// Worker500 is reached when a worker has leased [Crowd] messages.
	Worker500 Point = "worker-500"
)

// Crowd is how many messages a worker holds at [Worker500].
const Crowd = 500

// Points returns all points of a consumer.
func Points() []Point {
	return []Point{
		AfterClaim, AfterHandler, BeforeCommit, AfterCommit, BeforeAck, AfterAck, InBacklog, MidDrain,
		Stored, Behind, Parked, MidReplay, MidRelease, Worker500,
	}
}

// OfInbox reports whether p is a point of the inbox.
func (p Point) OfInbox() bool { return slices.Index(Points(), p) > slices.Index(Points(), MidDrain) }

// Moments returns the steps at which a message may be held during operation p.
// It returns nil if p is a single step.
func (p Point) Moments() []Point {
	switch p {
	case MidDrain: // the message must still be unacknowledged when the drain begins
		return []Point{AfterClaim, AfterHandler, BeforeCommit, AfterCommit, BeforeAck}
	case InBacklog, Stored, Behind, Parked, MidRelease:
		return []Point{AfterClaim, BeforeCommit, AfterCommit}
	case MidReplay:
		return []Point{AfterClaim, AfterHandler, BeforeCommit, AfterCommit}
	default:
		return nil
	}
}

// Broker identifies the source of a campaign's messages.
type Broker string

// The brokers. Memory is a queue in the parent, and a pipe to each child.
const (
	Memory   Broker = "memory"
	Kafka    Broker = "kafka"
	RabbitMQ Broker = "rabbitmq"
)

// Brokers returns all brokers.
func Brokers() []Broker { return []Broker{Memory, Kafka, RabbitMQ} }

// Select returns the elements of all that a comma-separated list names. An
// empty list selects all. An unknown name is an error.
func Select[T ~string](list string, all []T) ([]T, error) {
	if list == "" {
		return all, nil
	}
	var selected []T
	for name := range strings.SplitSeq(list, ",") {
		if !slices.Contains(all, T(name)) {
			return nil, fmt.Errorf("unknown name %q: use any of %v", name, all)
		}
		selected = append(selected, T(name))
	}
	return selected, nil
}
