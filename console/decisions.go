package console

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/tables/audit"
)

// A decision is an operator's act, such as a replay, which the audit has recorded.

// subject selects the decisions on one object: an event, or a message of one consumer.
type subject struct {
	event    string
	message  [16]byte
	consumer int32

	// letter is the id of a dead letter. With 0, any dead letter of the message
	// matches.
	letter int64

	// only selects one action. If it is empty, any change matches.
	only audit.Action
}

// isObjectOf reports whether d concerns s. The caller has selected d by its message.
func (s subject) isObjectOf(d *audit.Decision) bool {
	sameLetter := s.letter == 0 || d.LetterID == s.letter
	return sameLetter && d.ConsumerID == s.consumer && d.EventID == s.event
}

// isChangedBy reports whether action counts as a change of s. Viewing a payload, assigning an owner and adding a
// note do not change its state.
func (s subject) isChangedBy(action audit.Action) bool {
	if s.only != "" {
		return action == s.only
	}
	return action != audit.Look && action != audit.Assign && action != audit.Note
}

// lastDecision returns the newest decision that changed the subject, or nil.
func (h *Handler) lastDecision(ctx context.Context, of subject) (*audit.Decision, error) {
	decisions, err := h.decisions.List(ctx, h.pool, audit.Filter{MessageID: of.message, EventID: of.event, Limit: pageSize})
	for i, d := range decisions {
		if of.isObjectOf(&d) && of.isChangedBy(d.Action) {
			return &decisions[i], nil
		}
	}
	return nil, err
}

// note returns the operator's reason for a discard, or "".
func (r *request) note() (string, error) {
	note := strings.TrimSpace(r.value("why"))
	if audit.CheckNote(note) != nil {
		return "", invalid("A note must be text of at most " + number(audit.MaxNote) + " characters.")
	}
	return note, nil
}

// MaxNote is the maximum length of a note.
func (*frame) MaxNote() int { return audit.MaxNote }

// decisionList is the page of all decisions.
type decisionList struct {
	*frame

	// Consumer is the only consumer whose decisions are listed, or "".
	Consumer string

	// Each is set if an action on many messages has a row for each of them.
	Each bool

	// Names has the id of the message that a decision is about, by the decision's id.
	Names map[int64]string

	Jobs      []jobState
	Decisions []audit.Series
	Paged     bool   // set on every page but the first
	Older     string // the address of the next page, or ""
}

// EachOf returns the address of the list with the single decisions of a series.
func (v decisionList) EachOf(s audit.Series) string {
	return link("decisions", "consumer", v.Consumer, "each", "1", "before", s.ID+1, "from", s.OldestID)
}

func (h *Handler) decisionsPage(ctx context.Context, r *request) error {
	r.Section, r.Title = "decisions", "Decisions"
	before, beforeErr := r.id("before")
	consumer, consumerErr := r.text("consumer")
	from, fromErr := r.id("from")
	err := errors.Join(beforeErr, consumerErr, fromErr)
	if err != nil {
		return err
	}
	v := decisionList{frame: r.frame, Consumer: consumer, Each: r.value("each") != "", Paged: before != 0}
	f := audit.Filter{Consumer: consumer, Limit: pageSize, Before: before}
	var next int64
	if v.Each {
		v.Decisions, next, err = h.listEach(ctx, f, from)
	} else {
		v.Decisions, next, err = h.decisions.ListSeries(ctx, h.pool, f)
	}
	if err != nil {
		return err
	}
	if v.Names, err = h.messageNames(ctx, v.Decisions); err != nil {
		return err
	}
	if next != 0 {
		v.Older = link("decisions", "consumer", consumer, "each", r.value("each"), "before", next, "from", r.value("from"))
	}
	if !v.Paged && consumer == "" { // a job's filter need not name its consumer
		v.Jobs, err = h.readJobs(ctx, r.clock, dlqjobs.JobFilter{Limit: maxJobs})
		if err != nil {
			return err
		}
	}
	return r.show("decisions", v)
}

// listEach is [audit.Store.ListSeries] with a series for each decision. It ends with the decision from.
func (h *Handler) listEach(ctx context.Context, f audit.Filter, from int64) (series []audit.Series, next int64, err error) {
	f.Limit++ // one more shows whether a page follows
	decisions, err := h.decisions.List(ctx, h.pool, f)
	decisions = slices.DeleteFunc(decisions, func(d audit.Decision) bool { return d.ID < from })
	if len(decisions) == f.Limit {
		decisions = decisions[:f.Limit-1]
		next = decisions[len(decisions)-1].ID
	}
	return audit.Singly(decisions), next, err
}

// messageNames returns [decisionList.Names]. The audit has only the UUID of a message, which stands in if the
// message's other rows are purged.
func (h *Handler) messageNames(ctx context.Context, series []audit.Series) (map[int64]string, error) {
	series = slices.DeleteFunc(slices.Clone(series), func(s audit.Series) bool { return s.MessageID == [16]byte{} })
	consumers, messages := make([]int32, len(series)), make([]string, len(series))
	for i := range series {
		consumers[i], messages[i] = series[i].ConsumerID, uuidText(series[i].MessageID)
	}
	texts, err := pgscan.All(ctx, h.pool, pgx.RowTo[string], h.sql("message_names"), consumers, messages)
	names := make(map[int64]string, len(texts))
	for i, text := range texts {
		names[series[i].ID] = cmp.Or(text, messages[i])
	}
	return names, err
}
