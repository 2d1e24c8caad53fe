package webhook

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/display"
)

// Storer stores a message for later handling. An inbox implements it.
//
// A nil error must mean that the message is settled, because the provider will
// not resend it. Store must return when ctx ends. It must pass ctx on to the inbox, as must
// [Config.Accept], because ctx carries the retention that the preset needs.
//
// If a Storer also has the StoreAll method of an inbox, the events of a request with
// several go there together. A type that embeds an inbox must override both methods.
type Storer interface {
	Store(ctx context.Context, msg *handler.Message) (handler.Outcome, error)
}

// bulkStorer is a [Storer] that can store several messages in one transaction.
type bulkStorer interface {
	StoreAll(ctx context.Context, msgs []*handler.Message) ([]handler.Outcome, error)
}

// errLate is the cause with which storing is cancelled at the end of
// [Config.Timeout].
var errLate = errors.New("webhook response deadline exceeded")

// Handler receives the callbacks of one endpoint. It is safe for concurrent use.
type Handler struct {
	// These are the three parts of the provider's [Preset].
	scheme scheme
	hooks  hooks
	traits traits

	cfg    Config
	kept   []headerName // the request headers to copy into each message
	accept AcceptFunc   // Config.Accept, or else the Store of the inbox
	bulk   bulkStorer   // nil if messages go to accept one by one
	counts counters     // for Stats
	memory memory       // bounds the bodies of all requests together

	// storer is the first argument of NewHandler. If it is an inbox or embeds one, it is told how each request
	// ends, also if the messages go to [Config.Accept].
	storer Storer

	// refused limits the log lines of each reason for a refusal separately, so that a scanner's requests
	// hide no other reason. failed limits the log lines of storage failures.
	refused      refusalLimiters
	failed       logLimiter
	ignoredTypes display.TypeLog // the dropped types that the log has already named

	// Each of these warnings is logged only once: see logKeyLacksAccount, logConnectedTest and logReadTimeoutOff.
	warnedOfAccount, warnedOfTest, warnedOfDeadline sync.Once
}

// NewHandler returns an [http.Handler] that verifies a provider's callbacks and
// passes them to in. The error lists malformed secrets, by position only, or all
// invalid settings.
//
// in may be nil if [Config.Accept] is set. But refused requests reach the metrics
// and semel check only if in is an inbox, or embeds one. Otherwise NewHandler logs a warning.
// So to wrap the inbox's Store, pass the inbox itself, and the wrapper as [Config.Accept].
func NewHandler(in Storer, preset Preset, cfg Config) (*Handler, error) {
	if err := preset.check(); err != nil {
		return nil, fmt.Errorf("create webhook handler for %s: %w", preset.named(cfg), err)
	}
	cfg = cfg.withDefaults(preset.traits)
	errs := []error{cfg.validate(preset.traits)}
	if s, ok := preset.scheme.(*standard); ok && s.private != nil {
		errs = append(errs, errors.New("a secret is the sender's private key (whsk_): use the public key (whpk_)"))
	}
	h := &Handler{storer: in, scheme: preset.scheme, hooks: preset.hooks, traits: preset.traits, cfg: cfg, kept: cfg.kept(preset.traits)}
	h.memory = newMemory(cfg.MaxBody)
	switch {
	case cfg.Accept != nil:
		h.accept = cancellable(cfg.Accept)
	case in != nil:
		h.accept = in.Store
		h.bulk, _ = in.(bulkStorer)
	default:
		errs = append(errs, errors.New("no destination for messages: pass an inbox or set Accept"))
	}
	if err := errors.Join(errs...); err != nil {
		return nil, fmt.Errorf("create webhook handler for %s: %w", preset.named(cfg), err)
	}

	// The inbox must keep its records for as long as the provider can send a copy. Each request tells it that
	// time, but the inbox may purge before the first request arrives. So tell it now too.
	if cfg.Accept == nil {
		control.AskRetention(in, preset.traits.retention)
	}
	if !control.IsInbox(in) {
		h.logAlarmsOff()
	}
	return h, nil
}

// ServeHTTP implements [http.Handler]. The package documentation lists the
// checks and the responses.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	// Messages are stored even if the provider disconnects. Its retry is then a duplicate.
	ctx, release := contextOf(r)
	defer release()
	ctx, cancel := context.WithTimeoutCause(ctx, h.cfg.Timeout, errLate)
	defer cancel()
	room := room{memory: h.memory} // the part of h.memory that this request's body reserves
	defer room.release()

	// The steps are read, verify and receive. end stays pending until one of them ends the request.
	body, end := h.read(ctx, w, r, &room)
	var signed time.Time
	var check string
	if end == pending {
		signed, end, check = h.verify(ctx, r, body)
	}
	if end == pending {
		// The context tells the inbox how long to keep the records of the messages. It also tells the inbox
		// to store the messages, not to refuse them, while an operator has paused the consumer.
		end = h.receive(control.AsWebhook(ctx, h.traits.retention), r, body, signed)
	}
	if end != settled { // the events of a settled request are already counted
		h.reportRefusal(ctx, end, check)
	}
	h.answer(w, end)
}

// receive settles the events of a verified request.
func (h *Handler) receive(ctx context.Context, r *http.Request, body []byte, signed time.Time) disposition {
	var msgs []*handler.Message
	// dropped is the report to the inbox if no event becomes a message.
	dropped := control.Webhook{Reason: "the request holds no event", Routine: true}
	for _, c := range h.callbacks(r, body) {
		end, reason := h.filter(ctx, c.event)
		if end == pending {
			msgs = append(msgs, h.message(c, signed))
			continue
		}
		h.counts[end].Add(1)
		dropped.Reason, dropped.Type = reason, ""
		if end == ignored {
			dropped.Type = c.event.kind
		}
	}
	var end disposition
	switch {
	case len(msgs) == 0:
		h.report(ctx, dropped)
		return settled
	case h.bulk != nil && len(msgs) > 1:
		end = h.settleTogether(ctx, msgs)
	default:
		end = h.settleEach(ctx, msgs)
	}
	if end == settled {
		h.report(ctx, control.Webhook{}) // without a Reason, the report says that the request left a message
	}
	return end
}

// filter returns pending if e becomes a message. Otherwise the settings drop e, and reason names the setting.
func (h *Handler) filter(ctx context.Context, e event) (end disposition, reason string) {
	switch {
	case h.cfg.RequireLive && e.test:
		return notLive, "RequireLive drops test events"
	case e.connectedTest && !h.cfg.StripeSandbox:
		h.warnedOfTest.Do(h.logConnectedTest)
		return notLive, "test events of connected accounts need StripeSandbox"
	case h.ignores(e):
		h.logIgnored(ctx, e)
		return ignored, "Types does not list the type"
	default:
		return pending, ""
	}
}

// verify checks the signature and the signed time, and returns that time. end is pending if the request
// has passed. After a refusal, check may describe the failed check for the log.
func (h *Handler) verify(ctx context.Context, r *http.Request, body []byte) (signed time.Time, end disposition, check string) {
	var err error
	switch {
	case h.hooks.verify == nil:
		signed, err = h.scheme.verify(r.Header, body)
	case len(r.URL.RawQuery) > maxQueryBytes:
		err = errMalformed
	default:
		signed, err = h.hooks.verify(ctx, newRequest(r, body))
	}
	switch {
	case handler.IsUnavailable(err), errors.Is(err, context.DeadlineExceeded), errors.Is(err, errLate):
		end = h.notStored(ctx, "", "", fmt.Errorf("verify request: %w", err))
	case err != nil:
		end = refusal(err)
		if cause, ok := errors.AsType[*checkError](err); ok {
			check = cause.check
		}
	case h.cfg.Tolerance > 0:
		end = h.checkAge(signed)
	}
	return signed, end, check
}

// checkAge returns pending if the signed time is within [Config.Tolerance].
func (h *Handler) checkAge(signed time.Time) disposition {
	switch age := h.cfg.Clock().Sub(signed); {
	case age > h.cfg.Tolerance:
		return tooOld
	case age < -h.cfg.Tolerance:
		return tooNew
	default:
		return pending
	}
}

// callbacks returns the events of a verified request, in order.
func (h *Handler) callbacks(r *http.Request, body []byte) []callback {
	if h.hooks.events == nil {
		arrived := callback{header: r.Header, body: body, event: h.scheme.read(r.Header, body)}
		return []callback{h.unwrap(arrived)}
	}
	var all []callback
	for _, e := range h.hooks.events(newRequest(r, body)) {
		all = append(all, e.callback(r.Header, body))
	}
	return all
}

// ignores reports whether [Config.Types] excludes e. A ping, with which a provider such as GitHub tests
// the endpoint, is wanted only if Types lists it. Any other event is wanted if Types is empty. An event
// without a readable type is never excluded, so that an operator can see it.
func (h *Handler) ignores(e event) bool {
	if slices.Contains(h.cfg.Types, e.kind) {
		return false
	}
	return e.ping || len(h.cfg.Types) > 0 && e.kind != ""
}

// settleEach settles messages one by one. It stops at the first failure, so that no
// message overtakes an earlier one. The provider then resends all of them.
func (h *Handler) settleEach(ctx context.Context, msgs []*handler.Message) disposition {
	for _, msg := range msgs {
		began := time.Now()
		id, kind := msg.ID, msg.Type // after a timeout, Accept may still be using msg
		outcome, err := h.accept(ctx, msg)
		if err == nil {
			err = h.count(ctx, id, kind, outcome, began)
		}
		if err != nil {
			return h.notStored(ctx, id, kind, err)
		}
	}
	return settled
}

// settleTogether stores messages with one call, which an inbox makes one transaction.
func (h *Handler) settleTogether(ctx context.Context, msgs []*handler.Message) disposition {
	began := time.Now()
	outcomes, err := h.bulk.StoreAll(ctx, msgs)
	if err == nil && len(outcomes) != len(msgs) {
		err = fmt.Errorf("store %d messages: got %d outcomes", len(msgs), len(outcomes))
	}
	if err != nil {
		return h.notStored(ctx, msgs[0].ID, msgs[0].Type, err)
	}
	for i, msg := range msgs {
		if err := h.count(ctx, msg.ID, msg.Type, outcomes[i], began); err != nil {
			return h.notStored(ctx, msg.ID, msg.Type, err)
		}
	}
	return settled
}

// count records the outcome of a message. An invalid outcome is an error, because the
// message may not have been stored.
func (h *Handler) count(ctx context.Context, id, kind string, outcome handler.Outcome, began time.Time) error {
	if !isOutcome(outcome) {
		return fmt.Errorf("store message: invalid outcome %s", outcome)
	}
	h.logSettled(ctx, id, kind, outcome, time.Since(began))
	h.counts[settled+disposition(outcome)].Add(1) // the counters of the outcomes follow that of settled
	return nil
}

// notStored logs why the provider must resend a request. It returns late after [Config.Timeout], and
// otherwise failed.
func (h *Handler) notStored(ctx context.Context, id, kind string, err error) disposition {
	h.logNotStored(ctx, id, kind, err)
	if ctx.Err() != nil {
		return late
	}
	return failed
}

func isOutcome(o handler.Outcome) bool { return o >= handler.Processed && o <= handler.Mismatch }

// named identifies a handler in its errors.
func (p Preset) named(cfg Config) string {
	switch {
	case isName(cfg.Endpoint):
		return "endpoint " + cfg.Endpoint
	case p.traits.name != "":
		return "preset " + p.traits.name
	default:
		return "no preset"
	}
}
