package main

import (
	"context"
	"fmt"
	"slices"
)

// side is one half of a comparison. Its measure function runs one round and
// returns a number, usually messages per second.
type side struct {
	name    string
	measure func(context.Context) (float64, error)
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

// pairs compares rates.
func (b *bench) pairs(ctx context.Context, ours, theirs side) (result, error) {
	return b.compare(ctx, ratio("%.0f/s"), ours, theirs)
}

// compare measures two sides in pairs of rounds and returns the median of the
// pairs. The order alternates, so that a change in the machine's speed affects
// both sides alike.
func (b *bench) compare(ctx context.Context, c comparison, ours, theirs side) (result, error) {
	var values, ourNumbers, theirNumbers []float64
	for i := range b.rounds {
		order := []side{ours, theirs}
		if i%2 == 1 {
			slices.Reverse(order)
		}
		numbers := map[string]float64{}
		for _, s := range order {
			number, err := s.measure(ctx)
			if err != nil {
				return result{}, fmt.Errorf("round %d, %s: %w", i+1, s.name, err)
			}
			numbers[s.name] = number
		}
		values = append(values, c.of(numbers[ours.name], numbers[theirs.name]))
		ourNumbers = append(ourNumbers, numbers[ours.name])
		theirNumbers = append(theirNumbers, numbers[theirs.name])
	}
	return result{
		value:  median(values),
		digits: c.digits,
		details: []string{
			fmt.Sprintf("min %.*f, max %.*f of %d pairs", c.digits, slices.Min(values), c.digits, slices.Max(values), len(values)),
			fmt.Sprintf("[%s "+c.format+", %s "+c.format+"]", ours.name, median(ourNumbers), theirs.name, median(theirNumbers)),
		},
	}, nil
}

// sequentialRate is the combined rate of two steps with rates a and b that
// share the same cores.
func sequentialRate(a, b float64) float64 { return 1 / (1/a + 1/b) }
