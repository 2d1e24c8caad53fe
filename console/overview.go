package console

import (
	"context"

	"github.com/semel-go/semel/internal/operator/health"
)

// overview is the console's first page. It lists the current problems, and when each began.
type overview struct {
	*frame

	// Handled counts the messages that all consumers handle in a minute. Handling counts the consumers that are
	// not paused, stopped or retired.
	Handled  health.Count
	Handling int

	// Checkup has the findings of semel doctor. It is nil until the checks have succeeded once, and while the
	// snapshot cannot be read. CheckupError is set if their last run failed.
	Checkup      *checkup
	CheckupError string
}

// Share returns the percentage of all open dead letters that belong to the group c.
func (v overview) Share(c *cause) int64 { return 100 * c.Count / max(v.Snapshot.Groups.Letters, 1) }

func (h *Handler) overviewPage(ctx context.Context, r *request) error {
	r.Section, r.Title = "overview", "Overview"
	v := overview{frame: r.frame}
	if r.Snapshot == nil { // no read of the database has succeeded yet; the overview says so
		return r.show("overview", v)
	}

	// Mine has the problems that need a person. fitCharts chooses a time range that suits their start. It may
	// replace r.Snapshot, the state of the installation that the page shows.
	if mine := r.Snapshot.Mine; len(mine) > 0 {
		h.fitCharts(ctx, r.frame, startOfRows(mine))
	}
	s := r.Snapshot
	if len(s.Causes) > 0 {
		r.Title = number(s.Groups.Letters) + " dead"
	}
	for _, c := range s.Consumers {
		if c.Halt() != "" {
			continue
		}
		v.Handling++
		v.Handled.N += c.Handled.N
		// If a consumer's count is unknown, the sum is only a lower bound.
		v.Handled.AtLeast = v.Handled.AtLeast || c.Handled.Unknown
	}
	if s.HasLosses {
		r.Title = "Lost database commits"
	}
	if r.Failure != "" { // the last read of the database failed, so s is from an earlier one
		r.Title = "No current figures"
		return r.show("overview", v)
	}
	checked := h.checkups.get(ctx, h.countTimeout)
	v.Checkup = checked.Value
	if checked.Err != nil {
		v.CheckupError = describe(checked.Err)
		h.checkups.expire() // the next page tries again
	} else if checked.Value == nil { // the first checkup is still running
		r.Refresh = refreshQuickly
	}
	return r.show("overview", v)
}
