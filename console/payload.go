package console

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

// These limit the bytes of a payload, or of a provider's answer, on a page. A download has no limit.
const (
	maxShown    = 64 << 10  // shown as text
	maxDumped   = 1 << 10   // shown as a hex dump
	maxEditable = 256 << 10 // edited in a text field
)

// content is a payload in a form that a page can show.
type content struct {
	Size int

	// Text is a hex dump if Binary is set.
	Text   string
	Binary bool

	// Indented is set if Text is JSON with other white space than the payload.
	Indented bool

	// Shown counts the bytes that Text shows. It is less than Size if the payload
	// is cut.
	Shown int
}

func contentOf(payload []byte) content {
	c := content{Size: len(payload), Binary: !display.IsText(payload)}
	if c.Binary {
		c.Shown = min(c.Size, maxDumped)
		c.Text = hex.Dump(payload[:c.Shown])
		return c
	}
	if text, ok := indented(payload); ok {
		c.Text, c.Shown, c.Indented = text, c.Size, text != string(payload)
		return c
	}
	c.Text = display.Cut(string(payload), maxShown)
	c.Shown = len(c.Text)
	return c
}

// payloadView is the page of a payload, with the form to edit it.
type payloadView struct {
	*frame
	Letter  *dlq.Letter
	Payload content
	Edits   []edition

	Editable bool

	// Draft is the text in the form.
	Draft string

	// Seen is the version of the letter that Draft is based on.
	Seen string

	// Caution has the warnings for the edit. After a refusal, they include those about Draft.
	Caution actions.Caution
	review  actions.Review

	// Refusal says why Draft was refused, or is nil.
	Refusal *problem
}

// edition is a payload that an operator replaced.
type edition struct {
	By, At string
	Before content

	// Hidden is set if the payload is encoded or deleted.
	Hidden bool
}

// look loads a dead letter with its payload. It first records a look: an entry in the audit that says who
// has seen the payload.
func (h *Handler) look(ctx context.Context, r *request, purpose string) (*dlq.Letter, error) {
	l, err := h.letterOf(ctx, r)
	if err != nil {
		return nil, err
	}
	if err := h.actions.LookAtLetter(ctx, h.pool, l.ID, purpose, r.Access.Name); err != nil {
		return nil, err
	}
	return h.loadPayload(ctx, r, l.ID)
}

// loadPayload loads a dead letter with its payload. A caller that shows the payload must record the look.
func (h *Handler) loadPayload(ctx context.Context, r *request, id int64) (*dlq.Letter, error) {
	page := link("message", "letter", id)
	l, err := h.letters.Load(ctx, h.pool, id)
	switch {
	case errors.Is(err, handler.ErrCodec), err == nil && l.Encoded:
		return nil, &problem{
			Status: http.StatusConflict, Title: "The payload is encoded", Next: page,
			Text: "This console has no codec that decodes it. You can still replay or discard the message.",
		}
	case err != nil:
		return nil, err
	case !l.RedactedAt.IsZero():
		return nil, &problem{Status: http.StatusGone, Title: "The payload was deleted", Text: "Its retention ended, or it was erased, at " + r.Minute(l.RedactedAt) + ".", Next: page}
	}
	return l, nil
}

func (h *Handler) payloadPage(ctx context.Context, r *request) error {
	l, err := h.look(ctx, r, "")
	if err != nil {
		return err
	}
	v, err := h.readPayload(ctx, r, l)
	if err != nil {
		return err
	}
	return r.show("payload", v)
}

func (h *Handler) readPayload(ctx context.Context, r *request, l *dlq.Letter) (*payloadView, error) {
	r.Section, r.Title = "dead", fmt.Sprintf("Payload of dead letter %d", l.ID)
	v := &payloadView{frame: r.frame, Letter: l, Payload: contentOf(l.Message.Payload)}
	v.Editable = isEditable(l.Message.Payload)
	if v.Editable {
		v.Draft = string(l.Message.Payload)
	}
	review, err := h.actions.ReviewLetters(ctx, h.pool, l.ID)
	if err != nil {
		return nil, err
	}
	v.review, v.Caution, v.Seen = review, review.BeforeEdit(), versionOf(l, review)
	edits, err := h.repair.Edits(ctx, h.pool, l.ID)
	for _, e := range edits {
		v.Edits = append(v.Edits, edition{By: e.By, At: r.Second(e.At), Before: contentOf(e.Before), Hidden: e.Encoded || e.Redacted})
	}
	return v, err
}

// isEditable reports whether a payload comes back from a text field with its meaning unchanged. A payload
// with both LF and CRLF does not, because a browser sends every line end as CRLF. The page shows invisible
// characters as escapes, and only in JSON does an escape mean the same as its character.
func isEditable(payload []byte) bool {
	if len(payload) > maxEditable || !display.IsText(payload) {
		return false
	}
	if crlf := bytes.Count(payload, []byte("\r\n")); crlf > 0 && crlf != bytes.Count(payload, []byte("\n")) {
		return false
	}
	shown := visible(string(payload))
	return shown == string(payload) || json.Valid(payload) && json.Valid([]byte(shown))
}

func (h *Handler) download(ctx context.Context, r *request) error {
	l, err := h.look(ctx, r, "download")
	if err != nil {
		return err
	}
	r.w.Header().Set("Content-Type", "application/octet-stream")
	r.w.Header().Set("Content-Disposition", fmt.Sprintf(`attachment; filename="dead-letter-%d.bin"`, l.ID))
	_, _ = r.w.Write(l.Message.Payload) // fails only if the browser is gone
	return nil
}

// edit replaces a payload and replays the message. No refusal loses the operator's text: it returns in the
// editor if the letter can still be edited, and otherwise below the reason.
func (h *Handler) edit(ctx context.Context, r *request) error {
	draft := r.value("payload")
	l, err := h.letterOf(ctx, r)
	if err != nil {
		return err
	}
	l, err = h.loadPayload(ctx, r, l.ID)
	if err != nil {
		return err
	}
	if !bytes.Contains(l.Message.Payload, []byte("\r\n")) {
		draft = strings.ReplaceAll(draft, "\r\n", "\n") // undo the browser's line ends
	}
	review, err := h.actions.ReviewLetters(ctx, h.pool, l.ID)
	if err != nil {
		return err
	}
	if l.State == dlq.Open && isEditable(l.Message.Payload) && r.value("seen") != versionOf(l, review) {
		err := h.overtaken(ctx, subject{message: l.MessageID, consumer: l.ConsumerID}, "")
		refusal, ok := errors.AsType[*problem](err)
		if !ok {
			return err
		}
		return h.editAgain(ctx, r, l, draft, &problem{
			Status: refusal.Status, Title: refusal.Title,
			Text: "Since you opened the message, it has failed again, or one of its calls was resolved. Compare your text with the current payload and error before you send it.",
		})
	}
	// For an out-of-date page, a mistake in the draft does not matter: changeLetter refuses the edit.
	if mistake := checkDraft(r, l.Message, draft, review.Edit(l.Message, []byte(draft))); mistake != "" && r.value("seen") == versionOf(l, review) {
		return h.editAgain(ctx, r, l, draft, &problem{Status: http.StatusBadRequest, Title: "Nothing changed: check the payload", Text: mistake})
	}
	return h.changeLetter(ctx, r, l, review, func(db inboxstore.DB) error { return h.repair.Edit(ctx, db, l.ID, []byte(draft), r.Access.Name) })
}

// editAgain shows the editor with a refused draft. That page also has the payload, so it records a look.
func (h *Handler) editAgain(ctx context.Context, r *request, l *dlq.Letter, draft string, refusal *problem) error {
	if err := h.actions.LookAtLetter(ctx, h.pool, l.ID, "to edit", r.Access.Name); err != nil {
		return err
	}
	v, err := h.readPayload(ctx, r, l)
	if err != nil {
		return err
	}
	v.Draft, v.Refusal, v.Caution = draft, refusal, v.review.Edit(l.Message, []byte(draft))
	return r.render(refusal.Status, "payload", v)
}

// checkDraft returns the reason why draft cannot replace the payload, or "".
func checkDraft(r *request, msg *handler.Message, draft string, c actions.Caution) string {
	switch {
	case !isEditable(msg.Payload) || len(draft) > maxEditable:
		return "This payload cannot be edited in a text field."
	case draft == visible(string(msg.Payload)):
		return "The payload is unchanged. To replay it as it is, go back to the message."
	case c.Confirm && (r.value("confirm") == "" || r.value("warned") != c.Version()):
		return "Read the warnings below. Correct the payload, or confirm it."
	}
	return ""
}
