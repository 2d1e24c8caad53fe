package campaign

import (
	"io"
	"time"

	"github.com/semel-go/semel/suites/chaos/wire"
)

// FleetConfig configures [RunRelays].
type FleetConfig struct {
	// Relays is how many processes run at once. Defaults to 16.
	Relays int

	// Events is the minimum number of committed events. Defaults to 100,000.
	Events int

	// Kills is the number of kills per point. Defaults to 10.
	Kills int

	// Points are the crash points. Defaults to all relay points.
	Points []wire.Point

	// Broker is [wire.Kafka], the default, or [wire.RabbitMQ].
	Broker wire.Broker

	// Replication makes the relays follow the log. The campaign then starts a
	// PostgreSQL of its own, which has a slot for each relay.
	Replication bool

	// Old, if set, is a git revision. Half of the relays are built from it.
	Old string

	// Mutant, if set, names a mutant that the relays are built with.
	Mutant string

	// StallTimeout is the maximum time without progress. Defaults to 30 s, or to 10
	// s with a mutant, where a stall is expected.
	StallTimeout time.Duration

	// Progress gets a line for each kill.
	Progress io.Writer
}

func (c FleetConfig) withDefaults() FleetConfig {
	if c.Relays == 0 {
		c.Relays = 16
	}
	if c.Events == 0 {
		c.Events = 100_000
	}
	if c.Kills == 0 {
		c.Kills = 10
	}
	if len(c.Points) == 0 {
		c.Points = wire.RelayPoints()
	}
	if c.Broker == "" {
		c.Broker = wire.Kafka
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
