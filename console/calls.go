package console

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/tables/audit"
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

// callView is the page of one call, in any state.
type callView struct {
	*frame
	Call *callstore.Record

	// Decided is the last decision on the call, or nil. Answer is what that operator found.
	Decided *audit.Decision
	Answer  string

	// Found and Result are the fields of a refused form, and Mistake says why it was refused.
	Found, Result, Mistake string
}

// Unknown reports whether the call needs one of the three answers.
func (v *callView) Unknown() bool { return v.Call.State == callstore.Unknown }

// LacksResult reports whether the call is done without a result, while its message is dead.
func (v *callView) LacksResult() bool {
	return actions.LacksResult(v.Call) && v.Call.LetterState == string(dlq.Open)
}

// HasForm reports whether the call accepts a decision or a response.
func (v *callView) HasForm() bool { return v.Unknown() || v.LacksResult() || v.Call.IsReplaceable() }

// TakesResult reports whether the form has a field for the response. An unused call keeps the one it has.
func (v *callView) TakesResult() bool { return !v.Call.Unused || len(v.Call.Result) == 0 }

// IsResent reports whether the call was sent again after the last decision, which is then about an earlier
// request.
func (v *callView) IsResent() bool {
	return v.Answer != string(callstore.WasDone) && (v.Call.State == callstore.Done || v.Call.Deadline.After(v.Decided.At))
}

// RunsUntil returns the time until which the call accepts no decision, or zero.
func (v *callView) RunsUntil() time.Time {
	if end := actions.UnderWayUntil(v.Call); v.Call.UnderWay && end.After(v.Now) {
		return end
	}
	return time.Time{}
}

// readCall returns the page of a call. It does not decode the result, which the page does not show.
func (h *Handler) readCall(ctx context.Context, r *request, ref callstore.Ref) (*callView, error) {
	r.Section, r.Title = "calls", "Call"
	call, err := h.calls.WithCodec(nil).Load(ctx, h.pool, ref)
	if errors.Is(err, callstore.ErrNotFound) {
		return nil, &problem{Status: http.StatusNotFound, Title: "There is no such call", Text: "It never existed, or its retention has ended."}
	} else if err != nil {
		return nil, err
	}
	v := &callView{frame: r.frame, Call: call}
	decisions, err := h.decisions.List(ctx, h.pool, audit.Filter{MessageID: ref.MessageID, Limit: pageSize})
	for i, d := range decisions {
		answer, sameStep := strings.CutPrefix(d.Detail, ref.Step+": ")
		if d.Action == audit.ResolveCall && d.ConsumerID == ref.ConsumerID && sameStep {
			v.Decided, v.Answer = &decisions[i], answer
			break
		}
	}
	return v, err
}

func (h *Handler) callPage(ctx context.Context, r *request) error {
	ref, err := refOf(r)
	if err != nil {
		return err
	}
	v, err := h.readCall(ctx, r, ref)
	if err != nil {
		return err
	}
	if v.HasForm() && v.RunsUntil().IsZero() {
		r.Refresh = 0 // the form must stay that of the request which the operator is looking up at the provider
	}
	return r.show("call", v)
}

// refOf returns the call that the request's parameters name.
func refOf(r *request) (callstore.Ref, error) {
	consumer, consumerErr := strconv.ParseInt(r.value("consumer"), 10, 32)
	message, messageErr := uuid.Parse(r.value("message"))
	step, stepErr := r.text("step")
	if errors.Join(consumerErr, messageErr, stepErr) != nil {
		return callstore.Ref{}, invalid("The address does not name a call.")
	}
	return callstore.Ref{ConsumerID: int32(consumer), MessageID: [16]byte(message), Step: step}, nil
}

// callsOf selects the audit's decisions on the calls of ref's message, whatever their step is.
func callsOf(ref callstore.Ref) subject {
	return subject{message: ref.MessageID, consumer: ref.ConsumerID, only: audit.ResolveCall}
}

// checkResolution returns the reason why the form's answer cannot be applied, or "". The operator says that
// the provider has carried out the call, that it has not, or that they cannot tell. Only the first answer may
// come with the provider's result.
func checkResolution(res callstore.Resolution, seen actions.Seen) string {
	switch {
	case res.Decision != callstore.WasDone && res.Decision != callstore.NotDone && res.Decision != callstore.Retry:
		return "Choose one of the three options."
	case res.Result != nil && res.Decision != callstore.WasDone:
		return "You pasted a response, but did not choose that the provider carried out the call. Correct one of them."
	case res.Result == nil && seen.Done:
		return "Paste the provider's response."
	case len(res.Result) > maxEditable:
		return "The response is too large for this form. Use semel calls resolve."
	}
	return ""
}

// decideCall resolves a call, and then replays the dead letter of its message.
func (h *Handler) decideCall(ctx context.Context, r *request) error {
	ref, err := refOf(r)
	if err != nil {
		return err
	}
	page := callLink(ref.ConsumerID, ref.MessageID, ref.Step)
	result := strings.ReplaceAll(strings.TrimSpace(strings.TrimPrefix(r.value("result"), "\ufeff")), "\r\n", "\n")
	resolution := callstore.Resolution{Decision: callstore.Decision(r.value("found")), By: r.Access.Name}
	if result != "" {
		resolution.Result = []byte(result)
	}
	// "seen" and "state" have the call's attempts and state as the operator's page showed them. If the call has
	// changed since, nothing happens, and overtaken tells the operator that the page was out of date.
	attempts, err := strconv.ParseInt(r.value("seen"), 10, 64)
	if err != nil {
		return h.overtaken(ctx, callsOf(ref), page)
	}
	epoch, err := r.id("epoch")
	if err != nil {
		return err
	}
	seen := actions.Seen{Attempts: attempts, Done: r.value("state") == callstore.Done.String(), Epoch: epoch}
	if mistake := checkResolution(resolution, seen); mistake != "" {
		v, err := h.readCall(ctx, r, ref)
		if err != nil {
			return err
		}
		// The new form must not carry this answer over to a later request.
		hasOtherResult := (seen.Done || v.Call.Entered) && v.Call.Epoch != epoch
		if int64(v.Call.Attempts) != attempts || v.Call.State.String() != r.value("state") || hasOtherResult {
			return h.overtaken(ctx, callsOf(ref), page)
		}
		v.Found, v.Result, v.Mistake = r.value("found"), result, mistake
		return r.render(http.StatusBadRequest, "call", v)
	}
	call, err := h.actions.ResolveCall(ctx, h.pool, ref, resolution, &seen)
	if errors.Is(err, actions.ErrUnchanged) {
		return h.overtaken(ctx, callsOf(ref), page)
	} else if err != nil {
		return err
	}
	if err := h.actions.ReplayAfterCall(ctx, h.pool, call, r.Access.Name); err != nil {
		return err
	}
	return r.done(page)
}
