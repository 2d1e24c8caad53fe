// Package goal judges the value of a benchmark by its goal and by its floor. A missed goal is work
// that remains, and a broken floor is a regression. bench/README.md has the rule for floors.
package goal

import (
	"cmp"
	"fmt"
	"math"
)

// The factors by which runs of the same code have differed, also between machines.
const (
	usualNoise = 1.6
	wideNoise  = 4
)

// Goal holds the expectations of one benchmark. The zero value has neither a goal nor a floor.
type Goal struct {
	bound   float64 // bound is zero without a goal.
	isCost  bool    // isCost is set if a lower value is better.
	figure  float64 // figure is zero if none is published.
	noise   float64
	noFloor bool
}

// AtLeast returns the goal of a rate, or of a ratio of rates.
func AtLeast(bound float64) Goal { return Goal{bound: bound} }

// AtMost returns the goal of a cost, such as time or memory.
func AtMost(bound float64) Goal { return Goal{bound: bound, isCost: true} }

// None returns the zero Goal.
func None() Goal { return Goal{} }

// Published returns g with the figure that the documentation states, from which its floor follows.
func (g Goal) Published(figure float64) Goal {
	g.figure = figure
	return g
}

// Noisy returns g with the lower floor of a benchmark that depends strongly on the machine.
func (g Goal) Noisy() Goal {
	g.noise = wideNoise
	return g
}

// WithoutFloor returns g for a run to which no published figure applies.
func (g Goal) WithoutFloor() Goal {
	g.figure, g.noFloor = 0, true
	return g
}

// WantsMore reports whether g has a goal that a higher value meets.
func (g Goal) WantsMore() bool { return g.bound != 0 && !g.isCost }

// Figure returns the published figure, or zero.
func (g Goal) Figure() float64 { return g.figure }

// floor returns the worst value that noise explains, or zero if there is no floor.
func (g Goal) floor() float64 {
	if g.noFloor {
		return 0
	}
	from, noise := cmp.Or(g.figure, g.bound), cmp.Or(g.noise, usualNoise)
	floor := from / noise
	if g.isCost {
		floor = from * noise
	}
	return math.Round(floor*100) / 100
}

// reaches reports whether value is at least as good as limit. Zero is no limit.
func (g Goal) reaches(value, limit float64) bool {
	switch {
	case limit == 0:
		return true
	case g.isCost:
		return value <= limit
	default:
		return value >= limit
	}
}

func (g Goal) verdict(value float64) string {
	text := "no goal"
	if g.bound != 0 {
		text = "goal " + g.against(value, g.bound, "met", "missed")
	}
	if floor := g.floor(); floor != 0 {
		text += "; floor " + g.against(value, floor, "held", "BROKEN")
	}
	return text
}

func (g Goal) against(value, limit float64, good, bad string) string {
	sign, word := ">=", bad
	if g.isCost {
		sign = "<="
	}
	if g.reaches(value, limit) {
		word = good
	}
	return fmt.Sprintf("%s %g: %s", sign, limit, word)
}
