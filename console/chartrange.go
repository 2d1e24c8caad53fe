package console

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/operator/web"
)

// The parameter chooses a range, and the cookie keeps it for all later pages.
const (
	rangeParameter = "range"
	rangeCookie    = "semel_console_range"
)

// timeRange is one choice for the time that the charts show.
type timeRange struct {
	// ID is its value in an address and in the cookie.
	ID, Name string

	// Step is the time of one bar. The labels of the axis are labelEvery apart.
	Step, labelEvery time.Duration
	steps            int
}

func (r timeRange) length() time.Duration { return time.Duration(r.steps) * r.Step }

// usualRange is the range of an operator who has not chosen one, unless an incident is fresh.
const usualRange = "6h"

// timeRanges returns the choices. The longest is the default retention of the activity.
func timeRanges() []timeRange {
	return []timeRange{
		{ID: "18m", Name: "18 minutes", Step: time.Minute, labelEvery: 5 * time.Minute, steps: 18},
		{ID: "72m", Name: "72 minutes", Step: time.Minute, labelEvery: 15 * time.Minute, steps: maxSteps},
		{ID: usualRange, Name: "6 hours", Step: 5 * time.Minute, labelEvery: time.Hour, steps: maxSteps},
		{ID: "24h", Name: "24 hours", Step: 20 * time.Minute, labelEvery: 4 * time.Hour, steps: maxSteps},
		{ID: "7d", Name: "7 days", Step: 140 * time.Minute, labelEvery: 24 * time.Hour, steps: maxSteps},
	}
}

// fitted returns r, if an operator has chosen it. For the zero value, it returns the shortest
// range that shows the start of the most urgent concern, and some time before that.
func (r timeRange) fitted(o *health.Overview) timeRange {
	if r.ID != "" {
		return r
	}
	var began time.Time
	for _, c := range o.Concerns {
		if c.Kind != health.Held { // the start of the longest wait moves
			began = c.Since
			break
		}
	}
	ranges := timeRanges()
	return ranges[slices.IndexFunc(ranges, func(r timeRange) bool { return r.ID == usualRange || o.At.Sub(began) < r.length()*5/6 })]
}

func isRange(id string) bool {
	return slices.ContainsFunc(timeRanges(), func(r timeRange) bool { return r.ID == id })
}

// snapshotCaches holds the shared snapshot for each range, and under "" for no choice. Only their charts differ.
type snapshotCaches map[string]*cache[snapshot]

func (h *Handler) newSnapshotCaches() snapshotCaches {
	caches := snapshotCaches{}
	for _, r := range append(timeRanges(), timeRange{}) {
		read := func(ctx context.Context) (*snapshot, error) { return h.readSnapshot(ctx, r) }
		caches[r.ID] = &cache[snapshot]{read: read, start: h.background.start, maxAge: time.Second}
	}
	return caches
}

// of returns the snapshot for the range that the sender of r has chosen.
func (c snapshotCaches) of(r *http.Request) *cache[snapshot] {
	if cookie, err := r.Cookie(rangeCookie); err == nil && isRange(cookie.Value) {
		return c[cookie.Value]
	}
	return c[""]
}

func (c snapshotCaches) expire() {
	for _, snapshots := range c {
		snapshots.expire()
	}
}

// chooseRange stores the range of the address, and leads to the page without it.
// Otherwise each refresh of that page would undo a later choice in another tab.
func (h *Handler) chooseRange(r *request, segment string) error {
	query := r.http.URL.Query()
	id := query.Get(rangeParameter)
	if !isRange(id) {
		return invalid("The charts have no such range.")
	}
	query.Del(rangeParameter)
	http.SetCookie(r.w, h.public.Cookie(r.http, rangeCookie, id))
	web.Redirect(r.w, "./"+segment+"?"+query.Encode())
	return nil
}

// rangeLink is the address that shows the current page with another range.
type rangeLink struct {
	timeRange
	Address string
}

// Ranges returns the choices for the charts of the page.
func (f *frame) Ranges() []rangeLink {
	var links []rangeLink
	for _, r := range timeRanges() {
		links = append(links, rangeLink{r, f.Self + "&" + rangeParameter + "=" + r.ID})
	}
	return links
}
