package semel

import (
	"slices"

	"github.com/semel-go/semel/internal/control"
)

// divisible returns the connections to divide, and the consumers that get them. Schedules are idle most
// of the time, so those without their own Workers are left out, and together reserve one connection.
// It needs the Config without its defaults.
func (c Config) divisible(maxConns int32) (conns int, among []Consumer) {
	among = slices.DeleteFunc(slices.Clone(c.Consumers), func(consumer Consumer) bool {
		return consumer.Schedule != nil && consumer.Config.Workers == 0
	})
	conns = control.HandlerConns(maxConns)
	if len(among) < len(c.Consumers) {
		conns--
	}
	return conns, among
}

// defaultWorkers divides the connections, so that a slow consumer cannot hold those of the others.
func (c Config) defaultWorkers(maxConns int32) int {
	left, among := c.divisible(maxConns)
	sharing := 0
	for _, consumer := range among {
		if workers := consumer.Config.Workers; workers == 0 || workers > control.HandlerConns(maxConns) {
			sharing++
		} else {
			left -= max(workers, 0)
		}
	}
	return max(left/max(sharing, 1), 1)
}
