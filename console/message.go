package console

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/operator/history"
	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/operator/retrying"
	"github.com/semel-go/semel/internal/tables/activity"
	"github.com/semel-go/semel/internal/tables/audit"
)

// This file serves the page with the history of one id or key at all consumers. [momentsOf] turns its
// steps into rows, called moments, with one lane for each consumer.

const (
	// maxLetterPanels is the number of dead letters whose actions one history shows.
	maxLetterPanels = 4

	// maxOpenMoments is the number of steps that fit on a screen.
	maxOpenMoments = 12

	// maxGuesses bounds the searches for a key of which only the number was typed.
	maxGuesses = 5

	digits = "0123456789"
)

// messageView is the history of a message, a key or an event.
type messageView struct {
	*frame
	Subject string // the id or key whose history is shown
	History *history.History
	Summary summary
	Lanes   int // the number of columns in the timeline: see [momentsOf]
	Moments []*moment
	Panels  []*letterPanel // the history's dead letters, with their buttons

	// Guessed is set if Subject is a key that ends in the typed number. Similar
	// lists further such keys.
	Guessed bool
	Similar []string

	// AggregateType is set if the operator has narrowed the history to the aggregate of this type.
	AggregateType string

	// Letter is the dead letter whose id was typed, or 0.
	Letter int64
}

// Found reports whether anything is known about the subject.
func (v *messageView) Found() bool { return !v.History.IsEmpty() || len(v.Panels) > 0 }

// IsLong reports whether the history has several messages, and more steps than fit on a screen. The page then
// shows its table of messages, and the steps only on demand.
func (v *messageView) IsLong() bool {
	return len(v.History.Messages) > 1 && len(v.Moments) > maxOpenMoments
}

// Quarantined returns the first quarantined events. A long history hides its steps, so the page names these at
// its top.
func (v *messageView) Quarantined() []history.Event {
	events := slices.DeleteFunc(slices.Clone(v.History.Events), func(e history.Event) bool { return e.State != "quarantined" })
	return events[:min(len(events), maxLetterPanels)]
}

// HasCalls reports whether a message of the history has a recorded call to an external provider.
func (v *messageView) HasCalls() bool {
	return slices.ContainsFunc(v.History.Messages, func(m history.Message) bool { return len(m.Calls) > 0 })
}

// Accounts counts the accounts whose name contains the search text. An account is a circuit breaker for
// which stored messages wait.
func (v *messageView) Accounts() int {
	if v.Snapshot == nil || v.Query == "" {
		return 0
	}
	return v.accounts(listFilter{Text: v.Query}, 0).Total // a page of 0 rows still counts all matches
}

// ErrorSearch returns the search text as a search in errors takes it.
func (v *messageView) ErrorSearch() string {
	text := []rune(strings.ToValidUTF8(strings.ReplaceAll(v.Subject, "\x00", ""), ""))
	return string(text[:min(len(text), retrying.MaxSearch)])
}

// WhyNotFound is the explanation of semel show for a search without a result.
func (v *messageView) WhyNotFound() string {
	return activity.WhyNotFound + activity.PrefixHint(v.Subject)
}

func (h *Handler) messagePage(ctx context.Context, r *request) (err error) {
	v := &messageView{frame: r.frame}
	var chosen *dlq.Letter
	if r.value("letter") != "" {
		chosen, err = h.letterOf(ctx, r)
		if err != nil {
			return err
		}
		r.Section = "dead"
		err = h.findByLetter(ctx, v, chosen)
	} else {
		r.Query, v.AggregateType = r.value("q"), r.value("aggregate")
		err = h.findByQuery(ctx, v)
	}
	if err != nil {
		return err
	}
	r.Title = clip(maxName, v.Subject)
	if err := h.addPanels(ctx, v, chosen); err != nil {
		return err
	}
	v.Summary = summarize(v.History)
	v.Moments, v.Lanes = momentsOf(v.History)
	if slices.ContainsFunc(v.Panels, func(p *letterPanel) bool { return p.State == dlq.Replaying }) {
		r.Refresh = refreshQuickly
	}
	return r.show("message", v)
}

// findByLetter sets the history that includes a dead letter. It prefers the history of the letter's key. If the
// key has many messages, its history may be cut off before this letter, so findByLetter then tries the message's
// id. If neither history has the letter, it sets an empty one.
func (h *Handler) findByLetter(ctx context.Context, v *messageView, l *dlq.Letter) error {
	for _, subject := range []string{string(l.Message.Key), l.Message.ID} {
		found, err := h.histories.Find(ctx, h.pool, subject)
		if errors.Is(err, history.ErrBadQuery) {
			continue
		} else if err != nil {
			return err
		}
		if slices.Contains(letterIDs(found), l.ID) {
			v.Subject, v.History = subject, found
			return nil
		}
	}
	v.Subject, v.History = cmp.Or(l.Message.ID, "Dead letter "+strconv.FormatInt(l.ID, 10)), &history.History{}
	return nil
}

// findByQuery sets the history of the search text. It tries the text as typed, then without surrounding
// spaces, and then as the number at the end of a key.
func (h *Handler) findByQuery(ctx context.Context, v *messageView) (err error) {
	for _, subject := range slices.Compact([]string{v.Query, strings.TrimSpace(v.Query)}) {
		v.Subject = subject
		v.History, err = h.histories.Search(ctx, h.pool, v.Subject, v.AggregateType)
		if errors.Is(err, history.ErrBadQuery) {
			return &problem{Status: http.StatusBadRequest, Title: "This cannot be searched", Text: "Type a message id, an event id, a key or a correlation id of at most 1,024 bytes."}
		}
		if err != nil || !v.History.IsEmpty() {
			return err
		}
	}
	// People say "order 4711" or "4711" for the key order-4711.
	word := strings.TrimRight(v.Subject, digits)
	typed := v.Subject[len(word):]
	endsInSeparateNumber := typed != "" && (word == "" || strings.HasSuffix(word, " "))
	if !endsInSeparateNumber || v.AggregateType != "" {
		return nil
	}
	// The number may also be the id of a dead letter. 62 bits leave room for findLetter to add 1.
	if id, err := strconv.ParseInt(typed, 10, 62); err == nil {
		if _, err := h.findLetter(ctx, id); err == nil { // the result is only a hint, so an error is ignored
			v.Letter = id
		}
	}
	return h.guessKey(ctx, v, strings.ToLower(strings.TrimSpace(word)), typed)
}

// guessKey puts the prefixes of recent keys, such as "order-", before the number, and searches for each
// result. It tries only prefixes that begin with word. The first match becomes the page's history, and further
// ones are listed as similar.
func (h *Handler) guessKey(ctx context.Context, v *messageView, word, number string) error {
	prefixes, err := h.keyPrefixes(ctx)
	if err != nil {
		return err
	}
	prefixes = slices.DeleteFunc(prefixes, func(p string) bool { return !strings.HasPrefix(strings.ToLower(p), word) })
	for _, prefix := range prefixes[:min(len(prefixes), maxGuesses)] {
		found, err := h.histories.Find(ctx, h.pool, prefix+number)
		switch {
		case errors.Is(err, history.ErrBadQuery):
		case err != nil:
			return err
		case !found.IsEmpty() && v.Guessed:
			v.Similar = append(v.Similar, prefix+number)
		case !found.IsEmpty():
			v.Subject, v.History, v.Guessed = prefix+number, found, true
		}
	}
	return nil
}

// keyPrefixes returns the texts before the final number of recent keys.
func (h *Handler) keyPrefixes(ctx context.Context) (prefixes []string, err error) {
	add := func(key string) {
		if p := strings.TrimRight(key, digits); p != "" && p != key && !slices.Contains(prefixes, p) {
			prefixes = append(prefixes, p)
		}
	}
	letters, err := h.letters.List(ctx, h.pool, dlq.Filter{})
	if err != nil {
		return nil, err
	}
	for i := range letters {
		add(string(letters[i].Message.Key))
	}
	events, err := h.outbox.List(ctx, h.pool, outboxstore.Filter{})
	for i := range events {
		add(events[i].AggregateID)
	}
	return prefixes, err
}

// letterIDs returns the dead letters of a history, the open ones first.
func letterIDs(s *history.History) []int64 {
	var open, others []int64
	for i := range s.Messages {
		for _, l := range s.Messages[i].Letters {
			if l.State == string(dlq.Open) {
				open = append(open, l.ID)
			} else {
				others = append(others, l.ID)
			}
		}
	}
	return append(open, others...)
}

// addPanels shows the actions of the chosen letter, or else of the history's letters.
func (h *Handler) addPanels(ctx context.Context, v *messageView, chosen *dlq.Letter) error {
	letters := []*dlq.Letter{chosen}
	if chosen == nil {
		ids := letterIDs(v.History)
		letters = nil
		for _, id := range ids[:min(len(ids), maxLetterPanels)] {
			l, err := h.findLetter(ctx, id)
			if err != nil {
				return err
			}
			letters = append(letters, l)
		}
	}
	for _, l := range letters {
		panel, err := h.readPanel(ctx, v.frame, l)
		if err != nil {
			return err
		}
		if l.State == dlq.Discarded {
			panel.Note = cmp.Or(panel.Note, noteOfDiscard(v.History, l.ID))
		}
		v.Panels = append(v.Panels, panel)
	}
	return nil
}

// noteOfDiscard returns the note of a letter's last discard. If a job has discarded the letter, that is the
// note on the job.
func noteOfDiscard(s *history.History, letter int64) (note string) {
	for _, e := range s.Timeline() {
		if e.Kind == history.Decision && e.Detail == string(audit.Discard) && e.Letter == letter {
			note = e.Note
		}
	}
	return note
}
