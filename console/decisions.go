package console

import (
	"context"

	"github.com/semel-go/semel/audit"
	"github.com/semel-go/semel/inbox/repair"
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

// isChangedBy reports whether action counts as a change of s. Viewing a payload and assigning an owner do not
// change its state.
func (s subject) isChangedBy(action audit.Action) bool {
	if s.only != "" {
		return action == s.only
	}
	return action != audit.Look && action != audit.Assign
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

// decisionList is the page of all decisions.
type decisionList struct {
	*frame
	Jobs      []jobState
	Decisions []audit.Decision
	Paged     bool   // set on every page but the first
	Older     string // the address of the next page, or ""
}

func (h *Handler) decisionsPage(ctx context.Context, r *request) error {
	r.Section, r.Title = "decisions", "Decisions"
	before, err := r.id("before")
	if err != nil {
		return err
	}
	v := decisionList{frame: r.frame, Paged: before != 0}
	v.Decisions, err = h.decisions.List(ctx, h.pool, audit.Filter{Limit: pageSize + 1, Before: before})
	if err != nil {
		return err
	}
	if len(v.Decisions) > pageSize {
		v.Decisions = v.Decisions[:pageSize]
		v.Older = link("decisions", "before", v.Decisions[pageSize-1].ID)
	}
	if !v.Paged {
		v.Jobs, err = h.readJobs(ctx, r.clock, repair.JobFilter{Limit: maxJobs})
		if err != nil {
			return err
		}
	}
	return r.show("decisions", v)
}
