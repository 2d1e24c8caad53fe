package console

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// All charts of a page share one time axis. A [timeRange] divides it into steps.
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

// axis is the range that ends with the current step.
type axis struct {
	timeRange
	start time.Time
}

// axisAt counts the steps from 1970, as the database does.
func axisAt(now time.Time, r timeRange) axis {
	current := now.UTC().Add(-(time.Duration(now.UnixNano()) % r.Step))
	return axis{r, current.Add(r.Step - r.length())}
}

// index returns the step that contains t.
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

// OnLeft reports whether the label has no room on the left of its line.
func (m mark) OnLeft() bool { return m.X < chartWidth/2 }

// Labels returns the round times or the days. It omits those whose label would be cut off.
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

	// Unit follows the largest value on the chart's scale.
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

// raise keeps the largest n of each step, which is that of its busiest minute. With a sum, the unfinished
// step would look lower than the others.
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

// Bars returns an SVG path with one rectangle for each step. The smallest positive value stays visible.
func (s *series) Bars() string {
	var b strings.Builder
	peak := s.Peak()
	for i, n := range s.values {
		if n > 0 {
			b.WriteString(s.bar(i, height(n, peak)))
		}
	}
	return b.String()
}

// Unfinished returns the shade of the last step. It is as high as the step before, so that a bar
// which is still filling does not look like a recovery.
func (s *series) Unfinished() string {
	last := len(s.values) - 1
	if last < 0 {
		return ""
	}
	return s.bar(last, height(slices.Max(s.values[last-1:]), s.Peak()))
}

func (s *series) bar(i, height int) string {
	width := chartWidth / float64(len(s.values))
	return fmt.Sprintf("M%.4g %dv-%dh%.4gv%[3]dz", float64(i)*width+1, chartFloor, height, width-1)
}

func height(n, peak int64) int {
	if n <= 0 {
		return 0
	}
	return max(int(chartRange*float64(n)/float64(peak)), 2)
}
