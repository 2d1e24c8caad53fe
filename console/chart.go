package console

import (
	"fmt"
	"strings"
	"time"
)

// This file computes the bar charts, which the templates draw as SVG. All charts of a page share one time
// axis. A [timeRange] divides that axis into steps, and each step has one bar.

// Positions and sizes are in the units of the SVG's viewBox, where y grows downwards.
const (
	maxSteps   = 72
	chartWidth = 288

	// gridSteps is the number of steps between two grid lines, which style.css draws.
	gridSteps = 12

	// labelMargin is the room that the first label needs.
	labelMargin = 8

	// chartFloor is the y coordinate of zero.
	chartFloor = 36

	// chartRange is the height of the largest value.
	chartRange = 34
)

// axis is a [timeRange] at a fixed place in time. Its last step contains the present.
type axis struct {
	timeRange
	start time.Time
}

// axisAt returns the axis whose last step contains now. Steps begin at multiples of their length since 1970,
// as they do in the database's queries.
func axisAt(now time.Time, r timeRange) axis {
	current := now.UTC().Add(-(time.Duration(now.UnixNano()) % r.Step))
	return axis{r, current.Add(r.Step - r.length())}
}

// index returns the step that contains t. It reports false if t is outside the axis.
func (a axis) index(t time.Time) (i int, ok bool) {
	since := t.Sub(a.start)
	return int(since / a.Step), since >= 0 && since < a.length()
}

// mark is a labelled position on the axis.
type mark struct {
	X     int
	Label string
}

// Percent is the position for a chart of any width.
func (m mark) Percent() string { return fmt.Sprintf("%.1f%%", 100*float64(m.X)/chartWidth) }

// OnLeft reports whether the mark is in the left half of the chart. Its label then stands to the right of it.
func (m mark) OnLeft() bool { return m.X < chartWidth/2 }

// Labels returns a mark for each round time, or for each day on a long axis. It omits a label that the left
// edge would cut off.
func (a axis) Labels() []mark {
	layout := "15:04"
	if a.labelEvery >= 24*time.Hour {
		layout = "Mon"
	}
	var marks []mark
	for t := a.start.Truncate(a.labelEvery); t.Before(a.start.Add(a.length())); t = t.Add(a.labelEvery) {
		if x := int(chartWidth * t.Sub(a.start) / a.length()); x >= labelMargin {
			marks = append(marks, mark{x, t.Format(layout)})
		}
	}
	return marks
}

// Grid returns the CSS class that draws a line at each label, or "" if the lines would miss the labels.
// The class phaseN puts the first line N steps after the start of the axis.
func (a axis) Grid() string {
	if a.labelEvery != gridSteps*a.Step {
		return ""
	}
	past := int(a.start.Sub(a.start.Truncate(a.labelEvery)) / a.Step)
	return fmt.Sprint("phase", (gridSteps-past)%gridSteps)
}

// series holds one value for each step of the axis. The last step is not finished.
type series struct {
	values []int64

	// Unit is the text after the largest value on the chart's scale, such as "per minute".
	Unit string
}

// at returns a pointer to the value of the step that contains t. If t is outside the axis, it points to a
// throwaway value, so callers need no check.
func (s *series) at(a axis, t time.Time, unit string) *int64 {
	if s.values == nil {
		s.values, s.Unit = make([]int64, a.steps), unit
	}
	if i, ok := a.index(t); ok {
		return &s.values[i]
	}
	return new(int64)
}

func (s *series) add(a axis, t time.Time, n int64, unit string) { *s.at(a, t, unit) += n }

// raise keeps the largest n of each step. Callers pass the count of each minute, so a bar shows its busiest
// minute. With a sum, the unfinished step would look lower than the others.
func (s *series) raise(a axis, t time.Time, n int64, unit string) {
	value := s.at(a, t, unit)
	*value = max(*value, n)
}

// Peak returns the largest value.
func (s *series) Peak() (peak int64) {
	for _, n := range s.values {
		peak = max(peak, n)
	}
	return peak
}

// Bars returns an SVG path with one rectangle for each finished step. The smallest positive value stays visible.
func (s *series) Bars() string {
	var b strings.Builder
	peak := s.Peak()
	for i, n := range s.values {
		if n > 0 && i < len(s.values)-1 {
			b.WriteString(s.bar(i, height(n, peak)))
		}
	}
	return b.String()
}

// Unfinished returns the SVG path of the last step's bar, which the page shades because it can still grow.
func (s *series) Unfinished() string {
	last := len(s.values) - 1
	if last < 0 { // nothing was added
		return ""
	}
	return s.bar(last, height(s.values[last], s.Peak()))
}

// bar returns the SVG path of the rectangle for step i. It leaves a gap of 1 to the previous bar.
func (s *series) bar(i, height int) string {
	width := chartWidth / float64(len(s.values))
	return fmt.Sprintf("M%.4g %dv-%dh%.4gv%[3]dz", float64(i)*width+1, chartFloor, height, width-1)
}

// height scales n so that peak fills the chart. A positive n gets at least 2, and so stays visible.
func height(n, peak int64) int {
	if n <= 0 {
		return 0
	}
	return max(int(chartRange*float64(n)/float64(peak)), 2)
}
