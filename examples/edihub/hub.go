package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/examples/as2"
	"github.com/semel-go/semel/examples/edifact"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// Copy this file: it is an AS2 endpoint that returns an MDN once the message is
// journaled. Every resend gets the same MDN.
//
// An invalid envelope is refused in the response and not stored. It is a fault
// of the sender's software, and a resend gets the same refusal. An invalid
// message inside the envelope is accepted, because an MDN confirms only intact
// delivery. The consumer dead-letters it later.
//
// The hub trusts AS2-From. On a public network, put TLS with client
// certificates in front of it.

const (
	edihub  = "edihub" // consumer name for posts
	hubName = "SEMEL HUB"

	maxBody       = 8 << 20
	bodyTimeout   = 30 * time.Second
	acceptTimeout = 20 * time.Second
)

var (
	errTruncated    = errors.New("the body is truncated")
	errNotJournaled = errors.New("the message is not journaled yet: it waits for a retry or an operator")
	errMismatch     = &as2.Refusal{
		Disposition: as2.UnexpectedError,
		Text:        "this Message-ID was already used for different content: the first message is kept and this one is held for review; resend it with a new Message-ID",
	}
)

// hub receives the partners' posts. It is safe for concurrent use.
type hub struct {
	pool      *pgxpool.Pool
	inbox     *inbox.Inbox // its handler is journal.accept
	claims    claims
	responder as2.Responder
	logger    *slog.Logger
}

func (h *hub) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	req, err := as2.ParseRequest(r.Header)
	if req == nil { // not enough valid headers for an MDN
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	var mdn *as2.MDN
	if err == nil {
		mdn, err = h.receive(w, r, req)
	}
	var refusal *as2.Refusal
	var tooLarge *http.MaxBytesError
	switch {
	case errors.As(err, &refusal) && req.WantsMDN():
		mdn = h.responder.Answer(req, as2.Answer{Disposition: refusal.Disposition, Text: refusal.Text})
	case errors.Is(err, errMismatch):
		http.Error(w, refusal.Text, http.StatusConflict)
	case refusal != nil:
		http.Error(w, refusal.Text, http.StatusUnprocessableEntity)
	case errors.As(err, &tooLarge):
		http.Error(w, fmt.Sprintf("the body has more than %d bytes", tooLarge.Limit), http.StatusRequestEntityTooLarge)
	case errors.Is(err, errTruncated):
		http.Error(w, err.Error(), http.StatusBadRequest)
	case err != nil:
		h.logger.WarnContext(r.Context(), "message not accepted", slog.String("partner", req.From), slog.String("message_id", req.MessageID), slog.Any("error", err))
		w.Header().Set("Retry-After", "1")
		http.Error(w, "temporarily unable to accept the message: resend it with the same Message-ID", http.StatusServiceUnavailable)
	}
	if mdn == nil || !req.WantsMDN() {
		return
	}
	if err := mdn.Send(w); err != nil {
		h.logger.DebugContext(r.Context(), "cannot send MDN", slog.Any("error", err))
	}
}

// receive checks the partner, reads the body and accepts the message.
func (h *hub) receive(w http.ResponseWriter, r *http.Request, req *as2.Request) (*as2.MDN, error) {
	// Continue if the client disconnects, so that its resend is answered
	// immediately.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), bodyTimeout+acceptTimeout)
	defer cancel()
	if err := h.checkParties(ctx, req); err != nil {
		return nil, err
	}
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(bodyTimeout)) // limits slow clients
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBody))
	if err != nil {
		return nil, fmt.Errorf("%w (%w)", errTruncated, err)
	}
	return h.accept(ctx, req, body)
}

// accept journals a message and returns its MDN. After an error other than a
// refusal, the partner must resend the message.
func (h *hub) accept(ctx context.Context, req *as2.Request, body []byte) (*as2.MDN, error) {
	d, err := readEnvelope(req, body)
	if err != nil {
		return nil, err
	}
	d.Raw, err = h.claims.put(ctx, body)
	if err != nil {
		return nil, err
	}
	payload, err := json.Marshal(d)
	if err != nil {
		return nil, err
	}
	id := messageID(req)
	outcome, err := h.inbox.Process(ctx, &handler.Message{
		ID: id, Type: "as2", ContentType: "application/json", Payload: payload,
		Stable: []byte(hashOf(body)), // a resend may have different MDN options
	})
	if err != nil {
		return nil, err
	}
	if outcome == handler.Mismatch {
		return nil, errMismatch
	}
	return h.journaled(ctx, id)
}

// checkParties refuses an unknown sender or a wrong recipient.
func (h *hub) checkParties(ctx context.Context, req *as2.Request) error {
	var known bool
	if err := h.pool.QueryRow(ctx, `SELECT EXISTS (SELECT FROM partners WHERE as2_name = $1)`, req.From).Scan(&known); err != nil {
		return fmt.Errorf("look up partner %q: %w", req.From, err)
	}
	switch {
	case req.To != hubName:
		return &as2.Refusal{Disposition: as2.UnexpectedError, Text: fmt.Sprintf("AS2-To is %q, expected %q", req.To, hubName)}
	case !known:
		return &as2.Refusal{Disposition: as2.AuthenticationFailed, Text: fmt.Sprintf("AS2-From is %q: unknown partner", req.From)}
	}
	return nil
}

// readEnvelope validates an interchange's envelope, but not its messages.
func readEnvelope(req *as2.Request, body []byte) (*delivery, error) {
	if req.MediaType != "application/edifact" {
		return nil, &as2.Refusal{Disposition: as2.UnexpectedError, Text: fmt.Sprintf("the Content-Type is %q: send application/edifact", req.MediaType)}
	}
	in, err := edifact.Parser{Lenient: true}.Parse(body)
	if err != nil {
		return nil, &as2.Refusal{Disposition: as2.UnexpectedError, Text: err.Error()}
	}
	return &delivery{
		received: received{UNBRef: in.ControlRef, Sender: in.Sender, Recipient: in.Recipient},
		Request:  *req,
		MIC:      req.MIC(body),
		At:       time.Now().UTC().Truncate(time.Second), // the precision of an MDN's date
	}, nil
}

// messageID returns the deduplication ID: the partner's name and the
// Message-ID, hashed if they are too long.
func messageID(req *as2.Request) string {
	id := as2.FormatName(req.From) + " " + req.MessageID
	if len(id) > dedup.MaxIDBytes {
		return dedup.HashID([]byte(req.From), []byte(req.MessageID)).String()
	}
	return id
}

// journaled returns the MDN that was committed with a message.
func (h *hub) journaled(ctx context.Context, id string) (*as2.MDN, error) {
	var b []byte
	err := h.pool.QueryRow(ctx, `SELECT mdn FROM interchanges WHERE id = $1 LIMIT 1`, id).Scan(&b)
	if errors.Is(err, pgx.ErrNoRows) {
		err = errNotJournaled
	}
	if err != nil {
		return nil, fmt.Errorf("load the MDN of message %q: %w", id, err)
	}
	return as2.ParseMDN(b)
}
