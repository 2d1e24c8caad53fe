package console

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/tables/callstore"
)

// errorBodyView is the page of an error body: the beginning of a provider's answer to a failed call.
type errorBodyView struct {
	*frame
	Call *callstore.Record
	Body content
}

// callsWithErrorBody returns those calls of a letter's message that have an error body, without the bodies.
func (h *Handler) callsWithErrorBody(ctx context.Context, l *dlq.Letter) ([]callstore.Record, error) {
	records, err := h.calls.List(ctx, h.pool, callstore.Filter{Consumer: l.Consumer, Message: uuidText(l.MessageID)})
	if sqlstate.IsMisinstalled(err) { // if a program makes no calls, its role may lack the privilege to read them
		return nil, nil
	}
	return slices.DeleteFunc(records, func(c callstore.Record) bool { return c.LetterID != l.ID || c.ErrorBody.At.IsZero() }), err
}

// errorBodyPage treats an error body like a payload. The operator needs [Access.Payloads], and the audit
// records the viewing before the body is shown.
func (h *Handler) errorBodyPage(ctx context.Context, r *request) error {
	ref, err := refOf(r)
	if err != nil {
		return err
	}
	call, err := h.calls.Load(ctx, h.pool, ref)
	switch {
	case errors.Is(err, callstore.ErrNotFound), err == nil && call.ErrorBody.At.IsZero():
		return &problem{Status: http.StatusGone, Title: "The provider's error response was deleted", Text: "The call has succeeded since, or its retention has ended."}
	case err != nil:
		return err
	case call.ErrorBody.Encoded:
		return &problem{Status: http.StatusConflict, Title: "The provider's error response is encoded", Text: "This console has no codec that decodes it."}
	}
	if err := h.actions.LookAtErrorBody(ctx, h.pool, ref, r.Access.Name); err != nil {
		return err
	}
	r.Section, r.Title = "calls", "The provider's error response"
	return r.show("errorbody", errorBodyView{frame: r.frame, Call: call, Body: contentOf(call.ErrorBody.Bytes)})
}
