package main

import (
	"fmt"
	"math"
	"slices"
	"time"
)

// resource is a quantity that grows when a process leaks.
type resource int

const (
	rss resource = iota
	heap
	goroutines
	descriptors
	dbSessions
	resourceCount
)

// resources holds each resource's name and floor. Growth up to the floor is
// normal variation between idle and busy moments. rss has a high floor, because
// the runtime returns memory late. heap is measured after a garbage collection.
var resources = [resourceCount]struct {
	name  string
	floor float64
}{
	rss:         {"rss_mb", 16},
	heap:        {"heap_mb", 4},
	goroutines:  {"goroutines", 25},
	descriptors: {"fds", 8},
	dbSessions:  {"pg_connections", 3},
}

// maxGrowth is the allowed relative growth of a resource between the second
// tenth of the samples and the last.
const maxGrowth = 0.10

// trend summarises the samples of a resource.
type trend struct {
	resource resource

	// first and last are the medians of the second and of the last tenth of the samples.
	first, last float64

	max float64

	// slope is the growth per hour, by least squares, without the first tenth.
	slope float64
}

// minSamples is how many samples make a trend: two for each tenth.
const minSamples = 20

// newTrend requires at least minSamples samples.
func newTrend(r resource, samples []sample) trend {
	t := trend{resource: r}
	tenth := len(samples) / 10
	t.first = median(r, samples[tenth:2*tenth])
	t.last = median(r, samples[len(samples)-tenth:])
	for _, s := range samples {
		t.max = max(t.max, s.values[r])
	}
	t.slope = slope(r, samples[tenth:])
	return t
}

// flat reports whether the growth is within the limits.
func (t trend) flat() bool {
	growth := t.last - t.first
	return growth <= t.first*maxGrowth || growth <= resources[t.resource].floor
}

// String returns the machine-readable line.
func (t trend) String() string {
	return fmt.Sprintf("SOAK resource=%s first=%.1f last=%.1f max=%.1f slope_per_hour=%.1f flat=%t",
		resources[t.resource].name, t.first, t.last, t.max, t.slope, t.flat())
}

func median(r resource, samples []sample) float64 {
	var values []float64
	for _, s := range samples {
		values = append(values, s.values[r])
	}
	slices.Sort(values)
	middle := len(values) / 2
	if len(values)%2 == 0 {
		return (values[middle-1] + values[middle]) / 2
	}
	return values[middle]
}

func slope(r resource, samples []sample) float64 {
	n := float64(len(samples))
	var sumX, sumY, sumXY, sumXX float64
	for _, s := range samples {
		x, y := float64(s.at)/float64(time.Hour), s.values[r]
		sumX, sumY, sumXY, sumXX = sumX+x, sumY+y, sumXY+x*y, sumXX+x*x
	}
	denominator := n*sumXX - sumX*sumX
	if denominator == 0 || math.IsNaN(denominator) {
		return 0
	}
	return (n*sumXY - sumX*sumY) / denominator
}
