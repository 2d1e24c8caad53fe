package console

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/operator/web"
)

// This file decides how much time the charts show. An operator can choose that range. Without a choice, each
// page takes a short range that still includes the start of its most urgent problem.

// A parameter in the address chooses a range, and a cookie keeps it for all later pages.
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

// Last names the range in a sentence, such as "last hour" or "last 7 days".
func (r timeRange) Last() string { return "last " + strings.TrimPrefix(r.Name, "1 ") }

// usualRange is the range of an operator who has not chosen one, unless a problem has begun recently.
const usualRange = "6h"

// automaticRange undoes a choice. It names no range, so each page fits its charts again.
const automaticRange = "auto"

// timeRanges returns the choices. The longest is the default retention of the activity.
func timeRanges() []timeRange {
	return []timeRange{
		{ID: "15m", Name: "15 minutes", Step: time.Minute, labelEvery: 5 * time.Minute, steps: 15},
		{ID: "1h", Name: "1 hour", Step: time.Minute, labelEvery: 15 * time.Minute, steps: 60},
		{ID: usualRange, Name: "6 hours", Step: 5 * time.Minute, labelEvery: time.Hour, steps: maxSteps},
		{ID: "24h", Name: "24 hours", Step: 20 * time.Minute, labelEvery: 4 * time.Hour, steps: maxSteps},
		{ID: "7d", Name: "7 days", Step: 140 * time.Minute, labelEvery: 24 * time.Hour, steps: maxSteps},
	}
}

func isRange(id string) bool {
	return slices.ContainsFunc(timeRanges(), func(r timeRange) bool { return r.ID == id })
}

// chosenRange returns the ID of the range that the sender of r has chosen, or "".
func (h *Handler) chosenRange(r *http.Request) string {
	cookie, err := r.Cookie(h.public.CookieName(r, rangeCookie))
	if err != nil || !isRange(cookie.Value) {
		return ""
	}
	return cookie.Value
}

// fittingRange returns the shortest range that shows began, with at least a sixth of the chart before it.
// For an old or unknown start, it returns the usual range.
func fittingRange(now, began time.Time) timeRange {
	ranges := timeRanges()
	return ranges[slices.IndexFunc(ranges, func(r timeRange) bool { return r.ID == usualRange || now.Sub(began) < r.length()*5/6 })]
}

// startOf returns the start of the first concern, or zero. A concern is a problem that package health has
// found. A concern of the kind [health.Held] counts only if there is no other kind, because its start keeps
// moving: it is the start of the longest current wait for a circuit breaker.
func startOf(concerns []health.Concern) time.Time {
	if len(concerns) == 0 {
		return time.Time{}
	}
	first := slices.IndexFunc(concerns, func(c health.Concern) bool { return c.Kind != health.Held })
	return concerns[max(first, 0)].Since
}

func startOfRows(rows []*row) time.Time {
	concerns := make([]health.Concern, len(rows))
	for i, r := range rows {
		concerns[i] = r.Concern
	}
	return startOf(concerns)
}

// fitCharts replaces the page's [snapshot] with the one whose range fits began, the start of the problem that
// the page shows. The page keeps its snapshot if the operator has chosen a range, or if either snapshot is
// out of date or cannot be read.
func (h *Handler) fitCharts(ctx context.Context, f *frame, began time.Time) {
	id := fittingRange(f.Snapshot.Now, began).ID
	if f.chosenRange != "" || id == f.Snapshot.Axis.ID || f.Stale() {
		return
	}
	if state := h.awaitSnapshot(ctx, id); state.Err == nil && state.Value.isFresh() {
		f.Snapshot, f.Late = state.Value, state.Late
	}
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

func (c snapshotCaches) expire() {
	for _, snapshots := range c {
		snapshots.expire()
	}
}

// chooseRange copies the range from the address to the cookie, and redirects to the same page without that
// parameter. If the parameter stayed, each refresh of the page would undo a later choice in another tab.
func (h *Handler) chooseRange(r *request, segment string) error {
	query := r.http.URL.Query()
	id := query.Get(rangeParameter)
	if !isRange(id) && id != automaticRange {
		return invalid("The charts have no such range.")
	}
	query.Del(rangeParameter)
	http.SetCookie(r.w, h.public.Cookie(r.http, h.public.CookieName(r.http, rangeCookie), id))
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
	choices := timeRanges()
	if f.chosenRange != "" {
		choices = append(choices, timeRange{ID: automaticRange, Name: "automatic"})
	}
	var links []rangeLink
	for _, r := range choices {
		links = append(links, rangeLink{r, f.Self + "&" + rangeParameter + "=" + r.ID})
	}
	return links
}
