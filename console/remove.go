package console

import (
	"context"

	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
)

// removeView is the page on which an operator removes the messages that wait for a retry with one cause.
type removeView struct {
	*frame
	dlqjobs.Removal
	Review actions.Review
}

// Consumer is the name of the messages' consumer.
func (v removeView) Consumer() string { return v.Filter.Consumer }

// removePage counts the messages of a cause exactly, unlike the page Waiting. That reads all stored messages
// of their consumer, so the page does not refresh itself.
func (h *Handler) removePage(ctx context.Context, r *request) error {
	r.Section, r.Title, r.Refresh = "waiting", "Remove messages", 0
	consumer, err := r.text("consumer")
	if err != nil {
		return err
	}
	group, err := r.text("cause")
	if err != nil || group == "" {
		return invalid("The address does not name a cause.")
	}
	search, err := r.search()
	if err != nil {
		return err
	}
	v := removeView{frame: r.frame}
	filter := dlqjobs.RetryFilter{Group: group, Search: search, Consumer: consumer, Limit: dlqjobs.MaxInToken}
	if v.Removal, err = h.repair.SelectRetrying(ctx, h.pool, filter); err != nil {
		return err
	}
	if v.Review, err = h.actions.ReviewRemoval(ctx, h.pool, &v.Removal); err != nil {
		return err
	}
	return r.show("remove", v)
}
