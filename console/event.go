package console

import (
	"context"
	"errors"
	"net/http"

	"github.com/google/uuid"

	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/tables/audit"
)

// eventView is the page of one event of the outbox, in any state. It shows no payload and no headers.
type eventView struct {
	*frame
	Event *outboxstore.Record // nil if it was retried, published and deleted

	// Behind counts the events that wait behind a quarantined event. With Partial, it is a lower bound.
	Behind  int64
	Partial bool

	// Blocking is the id of the failed event that a pending event waits behind, or empty.
	Blocking string

	// Decided is the last decision on the event, or nil.
	Decided *audit.Decision
}

func (h *Handler) eventPage(ctx context.Context, r *request) error {
	r.Section, r.Title = "outbox", "Event"
	id, err := uuid.Parse(r.value("id"))
	if err != nil {
		return invalid("The address does not name an event.")
	}
	event, loadErr := h.outbox.Load(ctx, h.pool, id.String())
	v := eventView{frame: r.frame, Event: event, Partial: r.Snapshot == nil || r.Snapshot.Outbox.Total.Pending > maxBehind}
	v.Decided, err = h.lastDecision(ctx, subject{event: id.String()})
	switch gone := errors.Is(loadErr, outboxstore.ErrNotFound); {
	case err != nil:
		return err
	case gone && v.Decided != nil && v.Decided.Action == audit.RetryEvent:
		// Only published and discarded events are deleted, and a discard would be the last decision.
		v.Event, r.Refresh = nil, 0
		return r.show("event", v)
	case gone:
		return &problem{Status: http.StatusNotFound, Title: "There is no such event", Text: "It was published or discarded, and then deleted. Or it never existed."}
	case loadErr != nil:
		return loadErr
	}
	if event.State == outboxstore.StateQuarantined {
		r.Refresh = 0 // the forms must stay those of the failure that the operator has read
		behind, err := h.countBehind(ctx, []outboxstore.Record{*event})
		if err != nil {
			return err
		}
		v.Behind = behind[event.ID]
	}
	if event.State == outboxstore.StatePending {
		if err := h.pool.QueryRow(ctx, h.sql("blocking_event"), event.ID).Scan(&v.Blocking); err != nil {
			return err
		}
	}
	return r.show("event", v)
}

func (h *Handler) decideEvent(ctx context.Context, r *request) error {
	parsed, err := uuid.Parse(r.value("event"))
	if err != nil {
		return invalid("The form does not name an event.")
	}
	// "seen" has the attempts that the operator's page showed. If they differ now, nothing changes.
	attempts, err := r.id("seen")
	if err != nil {
		return err
	}
	id, apply := parsed.String(), h.actions.RetryEvent
	if do := r.value("do"); do == "discard" {
		apply = h.actions.DiscardEvent
	} else if do != "retry" {
		return invalid("The form does not name an action.")
	}
	err = apply(ctx, h.pool, id, r.Access.Name, &actions.Seen{Attempts: attempts})
	if errors.Is(err, actions.ErrUnchanged) {
		// The event has changed since the page was sent. The answer says so, and names the last decision on it.
		return h.overtaken(ctx, subject{event: id}, eventLink(id))
	} else if err != nil {
		return err
	}
	return r.done(eventLink(id))
}
