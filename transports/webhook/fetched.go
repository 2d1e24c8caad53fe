package webhook

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/msgrow"
)

var (
	errNoIDInBody = errors.New("the preset finds no id in the body, so it cannot match the event with its webhook: " +
		"pass the JSON of one event, or let the provider resend its webhook")
	errTypeInHeader = errors.New("the preset reads the type from a header, which a fetched event lacks: " +
		"replace HMACConfig.TypeHeader with Type, or let the provider resend its webhook")
)

// AcceptFetched accepts an event that you have fetched from the provider's API, in place of a webhook
// that may have been missed. body is the JSON of one event, in the form that its webhook has. No signature is
// checked, so never pass the body of a request.
//
// The message gets the id, type, key and time of its webhook, so the event takes effect once,
// whichever of the two arrives first. A provider formats them differently, so their contents are
// not compared, even with inbox.Config.Fingerprint. The message has none of a request's headers, and
// its Origin.Time is the time of the event. So [Config.Key], an inbox.Config.ID and the function Events of your
// own preset must read only the body.
//
// The message goes to the inbox or to [Config.Accept], with ctx and without [Config.Timeout]. The outcome is
// usually [handler.Stored] for a missed event, and [handler.Duplicate] for any other. If [Config.Types],
// [Config.RequireLive] or the lack of [Config.StripeSandbox] drops the event, nothing is
// stored, and the outcome is [handler.Skipped]. [Handler.Stats] counts no fetched events.
//
// AcceptFetched returns an error, and stores nothing, if the event could differ from its webhook, or a duplicate
// could go unnoticed:
//
//   - The id is not in the body. [GitHub], [Razorpay], [Shopify] and [StandardWebhooks] have it in
//     a header, and [MollieClassic] and some events of [AdyenPlatform] have none. A CloudEvent is
//     rejected too.
//   - The type is in a header, because [HMACConfig.TypeHeader] is set.
//   - The event is older than the consumer's retention, or than a processed id that was already
//     purged. That error wraps inbox.ErrTooOld. An event without a readable time is rejected too,
//     unless the consumer keeps its processed ids forever. The inbox makes these checks, and a
//     [Storer] that replaces it does not.
//
// After any other error of the inbox, wait and repeat the call.
func (h *Handler) AcceptFetched(ctx context.Context, body []byte) (handler.Outcome, error) {
	outcome, err := h.acceptFetched(ctx, body)
	if err != nil {
		return 0, fmt.Errorf("accept a fetched event for endpoint %s: %w", h.cfg.Endpoint, err)
	}
	return outcome, nil
}

func (h *Handler) acceptFetched(ctx context.Context, body []byte) (handler.Outcome, error) {
	c, err := h.readFetched(bytes.Clone(body)) // Config.Accept may outlast the call
	if err != nil {
		return 0, err
	}
	if end, _ := h.filter(ctx, c.event); end != pending {
		return handler.Skipped, nil
	}

	// The inbox compares Origin.Time with its last purge after the claim. That covers a purge
	// which follows its earlier check of the event's age.
	msg := h.message(c, c.event.occurred)
	msgrow.MarkFetched(msg)
	outcome, err := h.accept(control.AsWebhook(ctx, h.traits.retention), msg)
	if err == nil && !isOutcome(outcome) {
		err = fmt.Errorf("store message: invalid outcome %s", outcome)
	}
	return outcome, err
}

// readFetched returns the one event of body.
func (h *Handler) readFetched(body []byte) (callback, error) {
	r := &http.Request{URL: &url.URL{}, Header: http.Header{"Content-Type": {"application/json"}}}
	found := h.callbacks(r, body)
	if len(found) != 1 {
		return callback{}, fmt.Errorf("the body holds %d events: pass one at a time", len(found))
	}

	// For an event without an id, a preset may draw a random one or hash the body. The webhook would then
	// get another id, and so does the same body with more white space.
	id, again := found[0].event.id, h.callbacks(r, append([]byte(" "), withoutBOM(body)...))
	if strings.TrimSpace(id) == "" || len(again) != 1 || again[0].event.id != id {
		return callback{}, errNoIDInBody
	}
	if h.traits.hasTypeInHeader {
		return callback{}, errTypeInHeader
	}
	return found[0], nil
}
