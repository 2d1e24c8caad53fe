package console

import "time"

// Uncached makes each request wait for a snapshot that was read after it began.
func (h *Handler) Uncached() {
	h.countTimeout = time.Hour
	for _, snapshots := range h.snapshots {
		snapshots.maxAge = 0
	}
}

// WaitForNoCount makes a page hold the place of every count that is not there yet.
func (h *Handler) WaitForNoCount() { h.countTimeout = 0 }

// SearchFor sets the time after which a search in error texts gives up.
func (h *Handler) SearchFor(d time.Duration) { h.searchTime = d }

// Method returns the method of a route, or "" if no route has this segment.
func (h *Handler) Method(segment string) string {
	serve, method, _ := h.routes(segment, Access{})
	if serve == nil {
		return ""
	}
	return method
}
