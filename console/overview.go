package console

import (
	"context"

	"github.com/semel-go/semel/internal/operator/health"
)

// overview answers the first questions: what is wrong, and since when.
type overview struct {
	*frame

	// Largest is the cause with the most dead letters, or nil. Share is its
	// percentage of all dead letters.
	Largest *cause
	Share   int64

	// Handled counts the messages that all consumers handle in a minute.
	Handled health.Count

	// Others counts the problems of consumers that are no cause of dead letters.
	Others int

	Checkup      *checkup
	CheckupError string
}

func (h *Handler) overviewPage(ctx context.Context, r *request) error {
	r.Section, r.Title = "overview", "Overview"
	v := overview{frame: r.frame}
	s := r.Snapshot
	if s == nil {
		return r.show("overview", v)
	}
	for _, c := range s.Causes {
		if v.Largest == nil || c.Count > v.Largest.Count {
			v.Largest, v.Share = c, 100*c.Count/max(s.Groups.Letters, 1)
			r.Title = number(s.Groups.Letters) + " dead"
		}
	}
	for _, c := range s.Consumers {
		v.Handled.N += c.Handled.N
		v.Handled.AtLeast = v.Handled.AtLeast || c.Handled.Unknown && !c.IsRetired()
	}
	for _, problem := range s.Mine {
		if problem.State != nil {
			v.Others++
		}
	}
	if s.HasLosses {
		r.Title = "Lost commits"
	}
	if r.Failure != "" {
		r.Title = "No current figures"
		return r.show("overview", v)
	}
	checked := h.checkups.get(ctx, h.countTimeout)
	v.Checkup = checked.Value
	if checked.Err != nil {
		v.CheckupError = describe(checked.Err)
		h.checkups.expire()
	} else if checked.Value == nil {
		r.Refresh = refreshQuickly
	}
	return r.show("overview", v)
}
