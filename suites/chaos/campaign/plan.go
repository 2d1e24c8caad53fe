package campaign

import (
	"io"
	"slices"
	"time"

	"github.com/semel-go/semel/suites/chaos/wire"
)

// Config configures [Run].
type Config struct {
	// Kills is the total number of kills, spread evenly over points and
	// brokers, at least one each.
	Kills int

	// Points and Brokers select the groups. They default to all points, and all
	// brokers except [wire.CallBrokers] and [wire.Archive].
	Points  []wire.Point
	Brokers []wire.Broker

	// Old, if set, is a git revision. Half of the consumers and callers are built from it.
	Old string

	// MaxBatch is that of the consumers. Above 1, a batch must commit on each broker.
	// Callers prepare all their messages, so they have no batches.
	MaxBatch int

	// Mutant, if set, names a mutant that the children are built with.
	Mutant string

	// Parallel is how many groups run at once. Most of a round is waiting.
	// Defaults to 8.
	Parallel int

	// StallTimeout is the maximum time without progress. Defaults to 30 s, or to 10
	// s with a mutant, where a stall is expected.
	StallTimeout time.Duration

	// Progress gets a line for each kill.
	Progress io.Writer
}

func (c Config) withDefaults() Config {
	if len(c.Brokers) == 0 {
		c.Brokers = wire.Brokers()
	}
	if c.Parallel == 0 {
		c.Parallel = 8
	}
	if c.StallTimeout == 0 {
		c.StallTimeout = 30 * time.Second
		if c.Mutant != "" {
			c.StallTimeout = 10 * time.Second
		}
	}
	if c.Progress == nil {
		c.Progress = io.Discard
	}
	return c
}

// spec is the plan of one group.
type spec struct {
	broker   wire.Broker
	point    wire.Point
	kills    int
	maxBatch int
	topology topology
}

// ofInbox reports whether the point is an inbox point. Such groups use strict
// ordering and a simulated operator.
func (s spec) ofInbox() bool { return s.point.OfInbox() }

// workAhead is how many messages of the inbox a worker takes; 0 is the default.
func (s spec) workAhead() int {
	if s.point == wire.Worker500 {
		return wire.Crowd
	}
	return 0
}

// topology describes the consumers of a group.
type topology struct {
	size int

	// single enables RabbitMQ's single active consumer.
	single bool

	// ordered means that order per key is guaranteed across processes, and is
	// checked. It is false for competing consumers of one queue.
	ordered bool
}

var (
	alone     = topology{size: 1, ordered: true}
	active    = topology{size: 1, ordered: true, single: true}
	members   = topology{size: 2, ordered: true}               // each Kafka partition or memory key has one owner
	standby   = topology{size: 2, ordered: true, single: true} // RabbitMQ delivers to only one of the two
	competing = topology{size: 2}
)

// topologyOf gives about half of the groups a second process.
func topologyOf(broker wire.Broker, point wire.Point) topology {
	two := slices.Contains([]wire.Point{
		wire.AfterClaim, wire.BeforeCommit, wire.BeforeAck, wire.InBacklog, wire.MidDrain,
		wire.Stored, wire.Parked, wire.MidReplay, wire.MidRelease,
	}, point)
	switch {
	case broker == wire.RabbitMQ && two:
		return standby
	case two:
		return members
	case broker == wire.RabbitMQ && point.OfInbox():
		return active
	case broker == wire.RabbitMQ && (point == wire.AfterHandler || point == wire.AfterAck):
		return competing
	default:
		return alone
	}
}

// pointsOf returns the selected crash points that apply to a broker.
func (c Config) pointsOf(b wire.Broker) []wire.Point {
	points := wire.Points()
	switch b {
	case wire.Calls, wire.TypedCalls:
		points = wire.CallPoints()
	case wire.Archive:
		points = wire.ArchivePoints()
	}
	if len(c.Points) > 0 {
		points = slices.DeleteFunc(points, func(p wire.Point) bool { return !slices.Contains(c.Points, p) })
	}
	return points
}

// Groups returns the number of groups in the campaign.
func (c Config) Groups() int { return len(c.withDefaults().plan()) }

// plan spreads the kills over the groups.
func (c Config) plan() []spec {
	var specs []spec
	for _, broker := range c.Brokers {
		for _, point := range c.pointsOf(broker) {
			specs = append(specs, spec{broker: broker, point: point, topology: topologyOf(broker, point)})
		}
	}
	for i := range specs {
		if programOf(specs[i].broker) == consumerProgram {
			specs[i].maxBatch = c.MaxBatch
		}
		specs[i].kills = max(c.Kills/len(specs), 1)
		if i < c.Kills%len(specs) && c.Kills > len(specs) {
			specs[i].kills++
		}
	}
	return specs
}
