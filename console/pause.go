package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/semel-go/semel/internal/tables/consumerpause"
)

// pauseView is the operator's pause of one consumer, on its own page or in a row of the overview.
type pauseView struct {
	*frame
	State consumerpause.State
}

// Version tells one pause from the next, so that an old page cannot end a newer one.
func (v pauseView) Version() string { return strconv.FormatInt(v.State.Since.UnixMicro(), 10) }

// MaxReason is the maximum length of the reason that an operator gives for a pause.
func (pauseView) MaxReason() int { return consumerpause.MaxReason }

// PauseOf returns the view for a row of the overview. It is nil for an unregistered
// consumer, and if the pauses could not be read.
func (f *frame) PauseOf(state consumerpause.State) *pauseView {
	if state.Consumer == "" {
		return nil
	}
	return &pauseView{frame: f, State: state}
}

func (h *Handler) pausePage(ctx context.Context, r *request) error {
	v, err := h.loadPause(ctx, r)
	if err != nil {
		return err
	}
	r.Section, r.Title = "overview", "Pause or resume"
	return r.show("pause", v)
}

func (h *Handler) loadPause(ctx context.Context, r *request) (pauseView, error) {
	name, err := r.text("consumer")
	if err != nil {
		return pauseView{}, err
	}
	state, err := h.pauses.Load(ctx, h.pool, name)
	if errors.Is(err, consumerpause.ErrNoConsumer) {
		err = noSuchConsumer()
	}
	return pauseView{frame: r.frame, State: state}, err
}

func (h *Handler) pauseConsumer(ctx context.Context, r *request) error {
	v, err := h.loadPause(ctx, r)
	if err != nil {
		return err
	}
	reason := strings.TrimSpace(r.value("why"))
	if reason == "" {
		return invalid("Go back and give a reason. The next operator reads it.")
	}
	if consumerpause.CheckReason(reason) != nil {
		return invalid("A reason must be text of at most " + number(consumerpause.MaxReason) + " characters.")
	}
	state, changed, err := h.pauses.Pause(ctx, h.pool, v.State.Consumer, r.Access.Name, reason)
	switch {
	case err != nil:
		return err
	case !changed:
		return pausedMeanwhile(r, state)
	}
	return r.done(link("pause", "consumer", state.Consumer))
}

// resumeConsumer ends the pause that the operator's page showed, and no newer one.
func (h *Handler) resumeConsumer(ctx context.Context, r *request) error {
	v, err := h.loadPause(ctx, r)
	if err != nil {
		return err
	}
	var seen time.Time // stays zero if the page's pause has ended, and then matches no pause
	if r.value("seen") == v.Version() {
		seen = v.State.Since
	}
	state, changed, err := h.pauses.ResumeSeen(ctx, h.pool, v.State.Consumer, r.Access.Name, seen)
	switch {
	case err != nil:
		return err
	case state.Paused():
		return pausedMeanwhile(r, state)
	case !changed:
		return &problem{
			Status: http.StatusConflict, Title: "Nothing changed: the consumer is not paused",
			Text: "The pause ended after you loaded the page.", Next: link("pause", "consumer", state.Consumer),
		}
	}
	return r.done(link("pause", "consumer", v.State.Consumer))
}

// pausedMeanwhile refuses a form whose page did not show the consumer's current pause.
func pausedMeanwhile(r *request, state consumerpause.State) *problem {
	return &problem{
		Status: http.StatusConflict, Title: "Nothing changed: " + clip(maxName, cmp.Or(state.By, "an operator")) + " decided first",
		Text: fmt.Sprintf("The consumer was paused at %s, after you loaded the page.", r.Second(state.Since)),
		Next: link("pause", "consumer", state.Consumer),
	}
}
