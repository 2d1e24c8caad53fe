package console

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/tables/audit"
)

// problem is a refusal that the page explains to the operator.
type problem struct {
	Status      int
	Title, Text string

	// Faster is set only if the operator's page was out of date. It is the newest decision that has changed the
	// object of the action, or nil if the audit has none.
	Faster *audit.Decision

	// Next is the address of the page with the current state. It may be empty.
	Next string
}

func (p *problem) Error() string { return p.Title }

func invalid(text string) *problem {
	return &problem{Status: http.StatusBadRequest, Title: "Nothing changed: the input is not valid", Text: text}
}

// checkConfirmed refuses a form that lacks the confirmation which its action needs, or that has shown other
// warnings.
func (r *request) checkConfirmed(c actions.Caution) error {
	if c.Confirm && r.value("warned") != c.Version() {
		return &problem{
			Status: http.StatusConflict, Title: "Nothing changed: your page was out of date",
			Text: strings.Join(c.Warnings, " ") + " Go back, reload the page, and confirm that you have checked this.",
		}
	}
	if c.Confirm && r.value("confirm") == "" {
		return &problem{
			Status: http.StatusBadRequest, Title: "Nothing changed: the action needs a confirmation",
			Text: strings.Join(c.Warnings, " ") + " Go back, and confirm that you have checked this.",
		}
	}
	return nil
}

// foreignForm refuses a form that may have come from another site.
func foreignForm(text string) *problem {
	return &problem{Status: http.StatusForbidden, Title: "Nothing changed: the form is not valid", Text: text}
}

func notSignedIn(name string) *problem {
	p := &problem{Status: http.StatusForbidden, Title: "You do not have permission to see this page", Text: "The owner of this service decides who has access."}
	if name != "" {
		p.Text = "You are signed in as " + clip(maxName, name) + ". " + p.Text
	}
	return p
}

// overtaken explains that the object of an action changed after its page was
// sent. It names the last decision on that object.
func (h *Handler) overtaken(ctx context.Context, of subject, next string) error {
	last, err := h.lastDecision(ctx, of)
	if err != nil {
		return err
	}
	p := &problem{
		Status: http.StatusConflict, Title: "Nothing changed: your page was out of date", Faster: last, Next: next,
		Text: "Check the current state before you decide again.",
	}
	if last != nil && last.By != "" {
		p.Title = "Nothing changed: " + clip(maxName, last.By) + " decided first"
	}
	return p
}

// fail answers with the page of a problem, or of an unexpected error.
func (h *Handler) fail(r *request, err error) {
	p, expected := errors.AsType[*problem](err)
	if !expected {
		ctx := r.http.Context()
		if ctx.Err() == nil {
			h.cfg.Logger.WarnContext(ctx, "console request failed", slog.String("error", describe(err)))
		}
		r.Failure = describe(err)
		p = &problem{Status: http.StatusServiceUnavailable, Title: "This page cannot be shown", Text: "Action may be required even though nothing is listed here."}
		if r.http.Method == http.MethodPost {
			p.Title, p.Text = "The action might not have been carried out", "Check the current state before you repeat it."
		}
	} else {
		r.Refresh = 0 // a refusal does not reload itself, whereas the page of an unexpected error may
	}
	r.Title = p.Title
	data := struct {
		*frame
		Problem *problem
		Typed   string
	}{r.frame, p, h.public.Typed(r.w, r.http)}
	if err := r.render(p.Status, "problem", data); err != nil {
		http.Error(r.w, p.Title, p.Status)
	}
}

// describe returns the text of an error, without the parts of the connection
// string that the driver adds.
func describe(err error) string {
	if connect, ok := errors.AsType[*pgconn.ConnectError](err); ok {
		return "connect to database: " + connect.Unwrap().Error()
	}
	if sqlstate.Is(err, sqlstate.Forbidden) {
		return err.Error() + ": apply the output of semel migrate grants"
	}
	return err.Error()
}
