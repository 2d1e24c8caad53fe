package main

import (
	"context"
	"fmt"
	"runtime/pprof"
	"slices"
)

// side is one half of a comparison. Its measure function runs one round and
// returns a number, usually messages per second.
type side struct {
	name    string
	measure func(context.Context) (float64, error)
}

func (s side) round(ctx context.Context) (float64, error) {
	ctx, restore := labelled(ctx, s.name)
	defer restore()
	return s.measure(ctx)
}

// comparison defines how the two numbers of a pair are combined and printed.
type comparison struct {
	of     func(ours, theirs float64) float64
	digits int    // decimal places of the combined value
	format string // format of one side's number
}

func ratio(format string) comparison {
	return comparison{of: func(ours, theirs float64) float64 { return ours / theirs }, digits: 3, format: format}
}

func difference(format string) comparison {
	return comparison{of: func(ours, theirs float64) float64 { return ours - theirs }, digits: 2, format: format}
}

const rateFormat = "%.0f/s"

// pairs compares rates.
func (b *bench) pairs(ctx context.Context, ours, theirs side) (result, error) {
	return b.compare(ctx, ratio(rateFormat), ours, theirs)
}

// compare measures two sides in pairs of rounds and returns the median of the
// pairs. The order alternates, so that a change in the machine's speed affects
// both sides alike.
//
// In a child process of -old, it measures only ours and returns an empty result.
func (b *bench) compare(ctx context.Context, c comparison, ours, theirs side) (result, error) {
	if b.server != nil {
		return result{}, b.server.serve(ctx, c.format, ours.measure)
	}
	sides := [2]side{ours, theirs}
	var numbers [2][]float64
	for round := range b.rounds {
		for _, i := range []int{round % 2, 1 - round%2} {
			number, err := sides[i].round(ctx)
			if err != nil {
				return result{}, fmt.Errorf("round %d, %s: %w", round+1, sides[i].name, err)
			}
			numbers[i] = append(numbers[i], number)
		}
	}
	return c.summarize(series{ours.name, numbers[0]}, series{theirs.name, numbers[1]}), nil
}

// compareWarm is like compare, after one unmeasured round of each side.
func (b *bench) compareWarm(ctx context.Context, c comparison, ours, theirs side) (result, error) {
	for _, s := range activeSides(b, ours, theirs) {
		if _, err := s.round(ctx); err != nil {
			return result{}, fmt.Errorf("warm up %s: %w", s.name, err)
		}
	}
	return b.compare(ctx, c, ours, theirs)
}

// activeSides returns the sides that compare will measure. Only these need a warm-up.
func activeSides[T any](b *bench, ours, theirs T) []T {
	if b.server != nil {
		return []T{ours}
	}
	return []T{ours, theirs}
}

// series holds one side's number for each round.
type series struct {
	name    string
	numbers []float64
}

func (c comparison) summarize(ours, theirs series) result {
	values := make([]float64, len(ours.numbers))
	for i := range values {
		values[i] = c.of(ours.numbers[i], theirs.numbers[i])
	}
	return result{
		value:  median(values),
		digits: c.digits,
		details: []string{
			fmt.Sprintf("min %.*f, max %.*f of %d pairs", c.digits, slices.Min(values), c.digits, slices.Max(values), len(values)),
			fmt.Sprintf("[%s "+c.format+", %s "+c.format+"]", ours.name, median(ours.numbers), theirs.name, median(theirs.numbers)),
		},
	}
}

// labelled marks the calling goroutine in a CPU profile, together with the goroutines that it
// starts, until restore is called. So `go tool pprof -tagfocus side=name` shows one side alone.
func labelled(ctx context.Context, name string) (_ context.Context, restore func()) {
	inner := pprof.WithLabels(ctx, pprof.Labels("side", name))
	pprof.SetGoroutineLabels(inner)
	return inner, func() { pprof.SetGoroutineLabels(ctx) }
}
