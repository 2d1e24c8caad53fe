package webhook

import (
	"context"
	"fmt"

	"github.com/semel-go/semel/internal/control"
)

// report tells the inbox how a request has ended. The inbox records that, so that operators get an alarm if
// requests keep arriving and none of them becomes a message.
func (h *Handler) report(ctx context.Context, w control.Webhook) {
	w.Endpoint = h.cfg.Endpoint
	control.NoteWebhook(ctx, h.storer, w)
}

// reportRefusal counts, logs and reports a request that does not get status 200. The argument end is the
// reason. check is a text for the log that says why the verification has failed, or "".
func (h *Handler) reportRefusal(ctx context.Context, end disposition, check string) {
	h.counts[end].Add(1)
	if end != failed && end != late { // notStored has logged these with their errors
		h.logRefused(ctx, end, check)
	}
	a := answers[end]
	// Scanners on the internet cause these three refusals at a healthy endpoint too, so they are routine.
	isLikeScanner := end == wrongMethod || end == wrongType || end == unsigned
	h.report(ctx, control.Webhook{RefusedWith: a.status, Reason: fmt.Sprintf("status %d: %s", a.status, a.text), Routine: isLikeScanner})
}
