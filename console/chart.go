package console

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// All charts share one time axis: 72 steps, 4 units wide each. A [timeRange] gives their time.
const (
	steps      = 72
	stepWidth  = 4
	chartWidth = steps * stepWidth

	// gridSteps is the distance of the lines in style.css.
	gridSteps = 12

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
	return axis{r, current.Add(r.Step - steps*r.Step)}
}

// index returns the step that contains t.
func (a axis) index(t time.Time) (i int, ok bool) {
	since := t.Sub(a.start)
	return int(since / a.Step), since >= 0 && since < steps*a.Step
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
	for t := a.start.Truncate(a.labelEvery); t.Before(a.start.Add(steps * a.Step)); t = t.Add(a.labelEvery) {
		if x := int(stepWidth * t.Sub(a.start) / a.Step); x >= 2*stepWidth {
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

// series holds one value for each step of the axis.
type series [steps]int64

func (s *series) add(a axis, t time.Time, n int64) {
	if i, ok := a.index(t); ok {
		s[i] += n
	}
}

// Peak returns the largest value.
func (s *series) Peak() int64 { return slices.Max(s[:]) }

// Bars returns an SVG path with one stroke for each step. The smallest positive
// value stays visible.
func (s *series) Bars() string {
	var b strings.Builder
	peak := s.Peak()
	for i, n := range s {
		if n > 0 {
			fmt.Fprintf(&b, "M%d %dv-%d", i*stepWidth+stepWidth/2, chartFloor, height(n, peak))
		}
	}
	return b.String()
}

// Area returns an SVG path that encloses the values.
func (s *series) Area() string {
	var b strings.Builder
	peak := s.Peak()
	fmt.Fprintf(&b, "M0 %d", chartFloor)
	for _, n := range s {
		fmt.Fprintf(&b, "V%dh%d", chartFloor-height(n, peak), stepWidth)
	}
	fmt.Fprintf(&b, "V%dZ", chartFloor)
	return b.String()
}

func height(n, peak int64) int {
	if n <= 0 {
		return 0
	}
	return max(int(chartRange*float64(n)/float64(peak)), 2)
}
