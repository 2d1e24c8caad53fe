package main

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// target is the bound that a benchmark's value must meet.
type target struct {
	bound float64
	upper bool // bound is a maximum
	none  bool // there is no bound
}

func atLeast(bound float64) target { return target{bound: bound} }
func atMost(bound float64) target  { return target{bound: bound, upper: true} }

func noTarget() target { return target{none: true} }

func (t target) met(value float64) bool {
	if t.upper {
		return value <= t.bound
	}
	return value >= t.bound
}

func (t target) verdict(value float64) string {
	switch {
	case t.none:
		return "no target"
	case t.met(value):
		return fmt.Sprintf("target %s: met", t)
	default:
		return fmt.Sprintf("target %s: missed", t)
	}
}

func (t target) String() string {
	if t.upper {
		return fmt.Sprintf("<= %g", t.bound)
	}
	return fmt.Sprintf(">= %g", t.bound)
}

// result is a measurement. Its value is rounded before the target is checked.
type result struct {
	value   float64
	digits  int // decimal places of value
	details []string
}

func (r result) line(name string, t target) string {
	scale := math.Pow10(r.digits)
	value := math.Round(r.value*scale) / scale
	details := append([]string{t.verdict(value)}, r.details...)
	return fmt.Sprintf("BENCH %s %.*f (%s)", name, r.digits, value, strings.Join(details, "; "))
}

// median returns the middle value, or the mean of the two middle values.
// Without values it returns NaN.
func median(values []float64) float64 {
	if len(values) == 0 {
		return math.NaN()
	}
	sorted := slices.Sorted(slices.Values(values))
	middle := len(sorted) / 2
	if len(sorted)%2 == 1 {
		return sorted[middle]
	}
	return (sorted[middle-1] + sorted[middle]) / 2
}
