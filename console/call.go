package console

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/tables/audit"
	"github.com/semel-go/semel/internal/tables/callstore"
)

// callView is the page of one call, in any state. It offers the decisions that [callstore.Judge] allows.
type callView struct {
	*frame
	Call *callstore.Record

	// Decided is the last decision on the call, or nil. Answer is what that operator found.
	Decided *audit.Decision
	Answer  string

	// HandlerErrors is the message's last failure, if the call was done by then.
	HandlerErrors []string

	// Others has the warnings about the message's other calls, which the replay after a decision may send.
	Others actions.Caution

	// Response is the stored result. It is nil until the operator asks for it.
	Response *content

	// Found and Result are the fields of a refused form, and Mistake says why it was refused.
	Found, Result, Mistake string
}

// answer is one of the options in the form of a call.
type answer struct {
	Decision callstore.Decision
	actions.Caution
}

// Unknown reports whether the call is listed as needing a decision.
func (v *callView) Unknown() bool { return v.Call.State == callstore.Unknown }

// IsOpen reports whether the call is waiting for an operator's first answer.
func (v *callView) IsOpen() bool { return v.Unknown() || v.Call.State == callstore.Started }

// IsDead reports whether the call's message is an open dead letter, which a decision replays.
func (v *callView) IsDead() bool { return v.Call.LetterState == string(dlq.Open) }

// atRest returns the call as it will be when its request and its message's attempt have ended. The page offers
// the forms for that time, so that the operator can prepare an answer.
func (v *callView) atRest() *callstore.Record {
	call := *v.Call
	call.Facts.InProgress = false
	if call.Facts.Message == callstore.MessageRunning {
		call.Facts.Message = callstore.MessageWaiting
	}
	return &call
}

func (v *callView) allows(a callstore.Action) bool {
	return callstore.Judge(v.atRest().Facts, a).Refusal == ""
}

// TakesResult reports whether the operator can give the call a response.
func (v *callView) TakesResult() bool {
	return v.allows(callstore.Action{Decision: callstore.WasDone, WithResult: true})
}

// HasResponseForm reports whether the page offers to add or replace the response of a done call. Many providers
// send an empty response, so that alone is a reason only if the message has failed.
func (v *callView) HasResponseForm() bool {
	f := v.Call.Facts
	return v.Call.State == callstore.Done && v.TakesResult() && (f.Entered || f.NotKept || v.IsDead())
}

// LacksResult reports whether the call is done without a response, which the operator can add.
func (v *callView) LacksResult() bool { return v.HasResponseForm() && !v.Call.Facts.HasResult }

// Answers returns the outcomes from which the operator can choose. A started call has none while its message
// can still finish it.
func (v *callView) Answers() (answers []answer) {
	hasStopped := v.IsDead() || v.Call.Facts.Message == callstore.MessageEnded
	if v.Call.State == callstore.Started && !hasStopped {
		return nil
	}
	for _, d := range []callstore.Decision{callstore.WasDone, callstore.NotDone, callstore.Retry} {
		a := callstore.Action{Decision: d}
		if v.allows(a) && (d != callstore.WasDone || v.Call.State != callstore.Done) {
			answers = append(answers, answer{Decision: d, Caution: actions.BeforeResolve(a, v.atRest())})
		}
	}
	return answers
}

// OnlyConfirms reports whether the operator can do no more than take an unused call off the list.
func (v *callView) OnlyConfirms() bool { return v.Call.Unused && len(v.Answers()) == 1 }

// MayResend reports whether one of the answers needs a confirmation.
func (v *callView) MayResend() bool {
	return slices.ContainsFunc(v.Answers(), func(a answer) bool { return a.Confirm })
}

// CanReject reports whether the operator can declare that the response did not come from the provider.
func (v *callView) CanReject() bool { return v.allows(rejection()) }

// Rejection returns the caution for that declaration.
func (v *callView) Rejection() actions.Caution { return actions.BeforeResolve(rejection(), v.Call) }

func rejection() callstore.Action { return callstore.Action{Decision: callstore.NotFromProvider} }

// HasForm reports whether the call accepts a decision or a response.
func (v *callView) HasForm() bool {
	return len(v.Answers()) > 0 || v.HasResponseForm() || v.CanReject()
}

// WhyFinal says why an operator's "done" cannot be changed. It is empty for any other call.
func (v *callView) WhyFinal() callstore.Refusal {
	if !v.Call.Facts.Entered {
		return ""
	}
	return callstore.Judge(v.atRest().Facts, callstore.Action{Decision: callstore.WasDone, WithResult: true}).Refusal
}

// IsResent reports whether the call was sent again after the last decision, which is then about an earlier
// request.
func (v *callView) IsResent() bool {
	return v.Answer != string(callstore.WasDone) && (v.Call.State == callstore.Done || v.Call.Deadline.After(v.Decided.At))
}

// RunsUntil returns the time until which the call accepts no decision, or zero.
func (v *callView) RunsUntil() time.Time {
	if !v.Call.Facts.InProgress {
		return time.Time{}
	}
	return actions.UnderWayUntil(v.Call)
}

// readCall returns the page of the call that the request names. It does not decode the result.
func (h *Handler) readCall(ctx context.Context, r *request) (*callView, error) {
	r.Section, r.Title = "calls", "Call"
	ref, err := refOf(r)
	if err != nil {
		return nil, err
	}
	call, err := h.calls.WithCodec(nil).Load(ctx, h.pool, ref)
	if errors.Is(err, callstore.ErrNotFound) {
		return nil, &problem{Status: http.StatusNotFound, Title: "There is no such call", Text: "It never existed, or its retention has ended."}
	} else if err != nil {
		return nil, err
	}
	v := &callView{frame: r.frame, Call: call}
	if v.IsDead() {
		review, err := h.actions.ReviewLetters(ctx, h.pool, call.LetterID)
		if err != nil {
			return nil, err
		}
		v.Others = review.ReplayAfterCall(ref.Step)
	}
	if call.Facts.State == callstore.Done {
		v.HandlerErrors, err = pgscan.One(ctx, h.pool, pgx.RowTo[[]string], h.sql("handler_errors"), ref.ConsumerID, ref.MessageID, call.LetterID, call.UpdatedAt)
		if err != nil && !errors.Is(err, pgx.ErrNoRows) {
			return nil, err
		}
	}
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
	v, err := h.readCall(ctx, r)
	if err != nil {
		return err
	}
	// The form must stay that of the request which the operator is looking up at the provider. While the message
	// is on its way, the page shows its progress instead.
	isOnItsWay := v.Call.Facts.Message == callstore.MessageWaiting || v.Call.Facts.Message == callstore.MessageRunning
	if v.HasForm() && v.RunsUntil().IsZero() && (v.Unknown() || !isOnItsWay) {
		r.Refresh = 0
	}
	return r.show("call", v)
}

// showResponse shows the page of a call with its stored response, which is as private as a payload. The operator
// needs [Access.Payloads], and the audit records the viewing first.
func (h *Handler) showResponse(ctx context.Context, r *request) error {
	v, err := h.readCall(ctx, r)
	if err != nil {
		return err
	}
	decoded, err := h.calls.Load(ctx, h.pool, v.Call.Ref)
	switch {
	case errors.Is(err, handler.ErrCodec), err == nil && decoded.Encoded:
		return &problem{Status: http.StatusConflict, Title: "The stored response is encoded", Text: "This console has no codec that decodes it."}
	case err != nil:
		return err
	}
	if err := h.actions.LookAtResult(ctx, h.pool, v.Call.Ref, r.Access.Name); err != nil {
		return err
	}
	v.Response = new(contentOf(decoded.Result))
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

// decideCall resolves a call, and then replays the dead letter of its message. A rejected response leaves the
// outcome unknown, so no replay follows it.
func (h *Handler) decideCall(ctx context.Context, r *request) error {
	v, err := h.readCall(ctx, r)
	if err != nil {
		return err
	}
	ref := v.Call.Ref
	page := callLink(ref.ConsumerID, ref.MessageID, ref.Step)
	if r.value("seen") != v.Call.Version() {
		return h.overtaken(ctx, callsOf(ref), page)
	}
	v.Found = r.value("found")
	v.Result = strings.ReplaceAll(strings.TrimSpace(strings.TrimPrefix(r.value("result"), "\ufeff")), "\r\n", "\n")
	resolution := callstore.Resolution{Decision: callstore.Decision(v.Found), By: r.Access.Name, Seen: v.Call.Version()}
	if v.Result != "" {
		resolution.Result = []byte(v.Result)
	}
	v.Mistake = v.check(resolution, r.value("confirm") != "")
	if v.Mistake != "" {
		return r.render(http.StatusBadRequest, "call", v)
	}
	call, err := h.actions.ResolveCall(ctx, h.pool, ref, resolution)
	if errors.Is(err, actions.ErrUnchanged) {
		return h.refuseDecision(ctx, r, v, resolution)
	} else if err != nil {
		return err
	}
	if resolution.Decision != callstore.NotFromProvider {
		if err := h.actions.ReplayAfterCall(ctx, h.pool, call, r.Access.Name); err != nil {
			return err
		}
	}
	return r.done(page)
}

// check returns the mistake in a form's answer, or "". The operator says that the provider has carried out the
// call, that it has not, or that they cannot tell. Only the first answer may come with the provider's response.
func (v *callView) check(res callstore.Resolution, isConfirmed bool) string {
	known := []callstore.Decision{callstore.WasDone, callstore.NotDone, callstore.Retry, callstore.NotFromProvider}
	switch {
	case !slices.Contains(known, res.Decision):
		return "Choose one of the options."
	case res.Result != nil && res.Decision != callstore.WasDone:
		return "You pasted a response, but did not choose that the provider carried out the call. Correct one of them."
	case res.Result == nil && res.Decision == callstore.WasDone && v.Call.State == callstore.Done:
		return "Paste the provider's response."
	case len(res.Result) > maxEditable:
		return "The response is too large for this form. Use semel calls resolve."
	case res.Decision == callstore.NotFromProvider && v.Call.Facts.HasResult && !v.Access.Payloads:
		return "Rejecting a response requires permission to see payloads."
	}
	if refusal := callstore.Judge(v.Call.Facts, res.Action()).Refusal; refusal != "" {
		return refusalText(refusal)
	}
	if !isConfirmed && (actions.BeforeResolve(res.Action(), v.Call).Confirm || v.Others.Confirm) {
		return "This needs a confirmation. Read the warning, and tick the box."
	}
	return ""
}

func refusalText(r callstore.Refusal) string { return "The call cannot be changed: " + string(r) + "." }

// refuseDecision explains a decision that the action has refused under its locks. If only the message has
// moved on, the form returns with the operator's input.
func (h *Handler) refuseDecision(ctx context.Context, r *request, seen *callView, res callstore.Resolution) error {
	v, err := h.readCall(ctx, r)
	if err != nil {
		return err
	}
	if ref := v.Call.Ref; v.Call.Version() != res.Seen {
		return h.overtaken(ctx, callsOf(ref), callLink(ref.ConsumerID, ref.MessageID, ref.Step))
	}
	refusal := cmp.Or(callstore.Judge(v.Call.Facts, res.Action()).Refusal, callstore.RefusedRunning)
	v.Found, v.Result, v.Mistake = seen.Found, seen.Result, refusalText(refusal)
	return r.render(http.StatusConflict, "call", v)
}
