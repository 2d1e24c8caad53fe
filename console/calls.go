package console

import (
	"context"
	"errors"
	"strconv"
	"strings"

	"github.com/google/uuid"

	"github.com/semel-go/semel/audit"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/internal/operator/actions"
)

// callList is the page of the calls, the requests to external providers, whose outcome is unknown.
type callList struct {
	*frame
	Calls []calls.Record
	Total int64 // also counts the calls that the page has no room for

	// Decided is the decision that has led the operator to this page, or nil.
	Decided *audit.Decision
}

func (h *Handler) callsPage(ctx context.Context, r *request) (err error) {
	r.Section, r.Title = "calls", "Calls"
	v := callList{frame: r.frame}
	v.Calls, err = h.calls.List(ctx, h.pool, calls.Filter{State: calls.Unknown, Open: true, Limit: maxPanels})
	if err != nil {
		return err
	}
	v.Total, err = h.calls.CountUnknown(ctx, h.pool)
	if err != nil {
		return err
	}
	if ref, err := refOf(r); err == nil { // after a decision, the address names its call
		v.Decided, err = h.lastDecision(ctx, callsOf(ref))
		if err != nil {
			return err
		}
	}
	return r.show("calls", v)
}

// refOf returns the call that the request's parameters name.
func refOf(r *request) (calls.Ref, error) {
	consumer, consumerErr := strconv.ParseInt(r.value("consumer"), 10, 32)
	message, messageErr := uuid.Parse(r.value("message"))
	step, stepErr := r.text("step")
	if errors.Join(consumerErr, messageErr, stepErr) != nil {
		return calls.Ref{}, invalid("The form does not name a call.")
	}
	return calls.Ref{ConsumerID: int32(consumer), MessageID: [16]byte(message), Step: step}, nil
}

// callsOf selects the audit's decisions on the calls of ref's message, whatever their step is.
func callsOf(ref calls.Ref) subject {
	return subject{message: ref.MessageID, consumer: ref.ConsumerID, only: audit.ResolveCall}
}

// resolutionOf reads the operator's answer from the form: the provider has carried out the call, it has not,
// or the operator cannot tell. Only the first answer may come with the provider's result.
func resolutionOf(r *request) (calls.Resolution, error) {
	res := calls.Resolution{Decision: calls.Decision(r.value("found")), By: r.Access.Name}
	if result := strings.TrimSpace(r.value("result")); result != "" {
		res.Result = []byte(strings.ReplaceAll(result, "\r\n", "\n"))
	}
	switch {
	case res.Decision != calls.WasDone && res.Decision != calls.NotDone && res.Decision != calls.Retry:
		return res, invalid("Go back and choose one of the three answers.")
	case res.Result != nil && res.Decision != calls.WasDone:
		return res, invalid("You pasted an answer of the provider, but did not choose that it carried out the call. Go back and correct one of them.")
	case len(res.Result) > maxEditable:
		return res, invalid("The answer is too large for this form. Use semel calls resolve.")
	}
	return res, nil
}

// decideCall resolves a call, and then replays the dead letter of its message.
func (h *Handler) decideCall(ctx context.Context, r *request) error {
	ref, err := refOf(r)
	if err != nil {
		return err
	}
	resolution, err := resolutionOf(r)
	if err != nil {
		return err
	}
	// "seen" is the call's number of attempts as the operator's page showed it. If that number is missing or
	// differs now, nothing changes, and overtaken tells the operator that the page was out of date.
	attempts, err := strconv.ParseInt(r.value("seen"), 10, 64)
	if err != nil {
		return h.overtaken(ctx, callsOf(ref), "calls")
	}
	call, err := h.actions.ResolveCall(ctx, h.pool, ref, resolution, &actions.Seen{Attempts: attempts})
	if errors.Is(err, actions.ErrUnchanged) {
		return h.overtaken(ctx, callsOf(ref), "calls")
	} else if err != nil {
		return err
	}
	if err := h.actions.ReplayAfterCall(ctx, h.pool, call, r.Access.Name); err != nil {
		return err
	}
	return r.done(link("calls", "consumer", ref.ConsumerID, "message", ref.MessageID))
}
