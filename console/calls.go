package console

import (
	"context"

	"github.com/semel-go/semel/internal/tables/callstore"
)

// callList is the page of the calls, the requests to external providers, whose outcome is unknown. It has
// no forms: its rows move as operators decide, and a browser would restore one call's answer into another's.
type callList struct {
	*frame
	Calls []callstore.Record
	Pages pager
	Total int64 // counts the calls of all pages

	// Done has done calls whose message may have failed because the response is missing or wrong.
	Done []callstore.Record
}

func (h *Handler) callsPage(ctx context.Context, r *request) error {
	r.Section, r.Title = "calls", "Calls"
	filter, err := r.listFilter()
	if err != nil {
		return err
	}
	unknown, err := h.calls.List(ctx, h.pool, callstore.Filter{State: callstore.Unknown, Limit: filter.Skip + pageSize + 1})
	if err != nil {
		return err
	}
	v := callList{frame: r.frame}
	v.Calls, v.Pages = pageOf(unknown[min(filter.Skip, len(unknown)):], "calls", filter, pageSize)
	v.Total, err = h.calls.CountUnknown(ctx, h.pool)
	if err != nil {
		return err
	}
	v.Done, err = h.calls.NeedingResult(ctx, h.pool, pageSize)
	if err != nil {
		return err
	}
	return r.show("calls", v)
}
