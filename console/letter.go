package console

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/tables/audit"
	"github.com/semel-go/semel/internal/tables/callstore"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

// letterPanel is one dead letter with its actions.
type letterPanel struct {
	*frame
	*dlq.Letter
	Behind int64 // the later messages of its key that wait for this letter

	// Cause is the group of similar dead letters to which this one belongs. It is nil unless the letter is
	// open.
	Cause *cause

	// Review has the warnings for the letter's actions.
	Review actions.Review

	// Refused has the message's calls to a provider that failed with an error body, the provider's reason.
	Refused []callstore.Record

	// Corrected is set if the letter is resolved, and an operator edited its
	// payload.
	Corrected bool

	// Note is the operator's reason for the discard of a discarded letter, or "".
	Note string
}

// Seen is the version that the panel's forms send back.
func (p *letterPanel) Seen() string { return versionOf(p.Letter, p.Review) }

// versionOf changes with each decision on a letter or on a call of its message, and with each failed replay.
// A form sends it back, so that an out-of-date page changes nothing.
func versionOf(l *dlq.Letter, review actions.Review) string {
	return fmt.Sprintf("%s-%d-%d", l.State, l.Attempts, review.Decisions())
}

// findLetter returns a dead letter without its payload, which may be large.
// [dlqstore.Store.Load] would read the payload, so findLetter lists the newest letter whose id is at most id.
func (h *Handler) findLetter(ctx context.Context, id int64) (*dlq.Letter, error) {
	letters, err := h.letters.List(ctx, h.pool, dlq.Filter{Before: id + 1, Limit: 1})
	if err != nil {
		return nil, err
	}
	if len(letters) == 0 || letters[0].ID != id {
		return nil, &problem{Status: http.StatusNotFound, Title: fmt.Sprintf("There is no dead letter %d", id), Text: "It never existed, or it was purged."}
	}
	return &letters[0], nil
}

// letterOf is findLetter for the parameter "letter".
func (h *Handler) letterOf(ctx context.Context, r *request) (*dlq.Letter, error) {
	id, err := r.id("letter")
	if err != nil {
		return nil, err
	}
	return h.findLetter(ctx, id)
}

func (h *Handler) readPanel(ctx context.Context, f *frame, l *dlq.Letter) (*letterPanel, error) {
	p := &letterPanel{frame: f, Letter: l}
	behind, err := h.letters.Behind(ctx, h.pool, l.ID)
	if err != nil {
		return nil, err
	}
	p.Behind = behind[l.ID]
	p.Refused, err = h.callsWithErrorBody(ctx, l)
	if err != nil {
		return nil, err
	}
	if l.State == dlq.Resolved {
		edit, err := h.lastDecision(ctx, subject{message: l.MessageID, consumer: l.ConsumerID, letter: l.ID, only: audit.Edit})
		p.Corrected = edit != nil
		return p, err
	}
	p.Review, err = h.actions.ReviewLetters(ctx, h.pool, l.ID)
	if err != nil {
		return nil, err
	}
	if l.State == dlq.Discarded {
		note, err := h.lastDecision(ctx, subject{message: l.MessageID, consumer: l.ConsumerID, letter: l.ID, only: audit.Note})
		if note != nil && !note.At.Before(l.ResolvedAt) { // an older note belongs to an earlier discard
			p.Note = note.Detail
		}
		return p, err
	}
	group, err := h.letters.GroupOf(ctx, h.pool, l.ID)
	// Only an open letter has a group. Snapshot is the console's latest read of the database, which readCauses
	// needs. It is nil until such a read has succeeded.
	if err != nil || group == "" || f.Snapshot == nil {
		return p, err
	}
	groups, err := h.letters.Groups(ctx, h.pool, dlq.Filter{Group: group})
	if err != nil {
		return nil, err
	}
	causes, err := h.readCauses(ctx, f.Snapshot, groups.List)
	if len(causes) > 0 {
		p.Cause = causes[0]
	}
	return p, err
}

func (h *Handler) decideLetter(ctx context.Context, r *request) error {
	note, err := r.note()
	if err != nil {
		return err
	}
	var l *dlq.Letter
	decide, ok := map[string]func(inboxstore.DB) error{
		"replay":  func(db inboxstore.DB) error { return h.inbox.Replay(ctx, db, l.ID, r.Access.Name) },
		"discard": func(db inboxstore.DB) error { return h.actions.Discard(ctx, db, l, r.Access.Name, note) },
		"reopen":  func(db inboxstore.DB) error { return h.inbox.Reopen(ctx, db, l.ID, r.Access.Name) },
	}[r.value("do")]
	if !ok {
		return invalid("The form does not name an action.")
	}
	l, err = h.letterOf(ctx, r)
	if err != nil {
		return err
	}
	review, err := h.actions.ReviewLetters(ctx, h.pool, l.ID)
	if err != nil {
		return err
	}
	if r.value("do") != "discard" && r.value("seen") == versionOf(l, review) { // changeLetter refuses any other version
		if err := r.checkConfirmed(review.Replay()); err != nil {
			return err
		}
	}
	return h.changeLetter(ctx, r, l, review, decide)
}

// changeLetter runs change if the letter is still as the operator saw it. It first compares the form's
// version with l and its review. Then change gets a wrapper of the pool, which compares them with the
// rows under the letter's lock.
func (h *Handler) changeLetter(ctx context.Context, r *request, l *dlq.Letter, review actions.Review, change func(inboxstore.DB) error) error {
	page := link("message", "letter", l.ID)
	err := inbox.ErrNoDeadLetter // stays if the operator's page was out of date
	if r.value("seen") == versionOf(l, review) {
		err = change(h.actions.AsReviewed(h.pool, l, review))
	}
	switch {
	case errors.Is(err, inbox.ErrNoDeadLetter):
		// overtaken tells the operator that the page was out of date, and names the last decision on the letter.
		return h.overtaken(ctx, subject{message: l.MessageID, consumer: l.ConsumerID}, page)
	case errors.Is(err, inbox.ErrRedacted):
		return &problem{Status: http.StatusConflict, Title: "Nothing changed: the payload was deleted", Text: "A message cannot be replayed without its payload.", Next: page}
	case err != nil:
		return err
	}
	return r.done(page)
}
