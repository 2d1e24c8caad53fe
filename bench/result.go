package main

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/semel-go/semel/internal/testkit/goal"
)

// result is a measurement. Its value is rounded before the goal is checked.
type result struct {
	value   float64
	digits  int // decimal places of value
	details []string
}

// line returns the output for r, and adds its verdict to s.
func (r result) line(s *goal.Summary, name string, g goal.Goal) string {
	scale := math.Pow10(r.digits)
	value := math.Round(r.value*scale) / scale
	details := append([]string{s.Judge(name, g, value)}, r.details...)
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
