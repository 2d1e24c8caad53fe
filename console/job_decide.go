package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/semel-go/semel/internal/jitter"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/pace"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/tables/dlqstore"
)

// This file starts, stops and continues jobs. A job replays, discards or assigns a fixed list of dead
// letters, or removes stored messages. Its progress is stored, and it advances only while a process drives it.

// maxRate bounds the replays a second that a form may ask for.
const maxRate = 10_000

func (h *Handler) startJob(ctx context.Context, r *request) error {
	selection, err := dlqjobs.ParseSelection(r.value("selection"))
	if err != nil {
		return invalid("The form does not name a set of messages.")
	}
	cfg, err := jobConfig(r, selection.Count)
	if err != nil {
		return err
	}
	if cfg.Action == dlqjobs.Replay && selection.Retrying == "" {
		review, err := h.actions.ReviewSelection(ctx, h.pool, selection)
		if err := cmp.Or(err, r.checkConfirmed(review.Replay())); err != nil {
			return err
		}
	}
	job, err := h.repair.Start(ctx, h.pool, selection, cfg)
	switch {
	case errors.Is(err, dlqjobs.ErrInvalid):
		return invalid("The form's action does not fit its messages.")
	case errors.Is(err, dlqjobs.ErrStarted):
		return &problem{
			Status: http.StatusConflict, Title: "Nothing changed: " + clip(maxName, cmp.Or(job.By, "an operator")) + " decided first", Next: link("job", "id", job.ID),
			Text: fmt.Sprintf("At %s, a job began to %s %s of this cause.", r.Second(job.CreatedAt), job.Action, count(cmp.Or(job.Selected, job.Total), "message")),
		}
	case errors.Is(err, dlqjobs.ErrEmpty):
		gone := "replayed or discarded"
		if cfg.Action == dlqjobs.Remove {
			gone = "handled, dead-lettered or removed, or failed in another way,"
		}
		return &problem{
			Status: http.StatusConflict, Title: "Nothing changed: another action came first", Next: causeLink(selection.Filter.Group, selection.Retrying),
			Text: "These messages were " + gone + " after you loaded the page.",
		}
	case err != nil:
		return err
	}
	return h.drive(r, job.ID)
}

// causeLink returns the address of a job's cause: a group of dead letters, or one of retrying messages.
func causeLink(group, retrying string) string {
	if retrying != "" {
		return link("waiting", "cause", retrying)
	}
	return link("cause", "id", group)
}

// jobConfig reads the settings of a job on n messages from the form. To confirm a discard or a removal, the
// operator must have typed n.
func jobConfig(r *request, n int64) (dlqjobs.Config, error) {
	cfg := dlqjobs.Config{By: r.Access.Name}
	switch r.value("do") {
	case "replay":
		rate, err := r.id("rate") // id also reads numbers that are no ids, and returns 0 if the field is missing
		if err != nil || rate > maxRate {
			return cfg, invalid("The speed must be a number of at most " + number(maxRate) + " per second.")
		}
		cfg.Action, cfg.Rate, cfg.MaxFailures = dlqjobs.Replay, float64(rate), maxFailures
	case "discard", "remove":
		cfg.Action, cfg.Drain = dlqjobs.Discard, r.value("drain") != ""
		if r.value("do") == "remove" {
			cfg.Action = dlqjobs.Remove
		}
		if strings.ReplaceAll(strings.TrimSpace(r.value("confirm")), ",", "") != strconv.FormatInt(n, 10) {
			return cfg, invalid(fmt.Sprintf("To %s %s, go back and type %d.", cfg.Action, count(n, "message"), n))
		}
		note, err := r.note()
		cfg.Note = note
		return cfg, err
	case "assign":
		cfg.Action, cfg.Owner = dlqjobs.Assign, strings.TrimSpace(r.value("owner"))
		if dlqstore.CheckOwner(cfg.Owner) != nil {
			return cfg, invalid(fmt.Sprintf("A name must be text without control characters, of at most %d bytes.", dlqstore.MaxOwnerBytes))
		}
	default:
		return cfg, invalid("The form does not name an action.")
	}
	return cfg, nil
}

// stopJob stops a job, and leads to its page. A job that has already ended is no error, because that page
// says how it ended.
func (h *Handler) stopJob(ctx context.Context, r *request) error {
	job, err := h.loadJob(ctx, r, "id")
	if err != nil {
		return err
	}
	if _, err := h.repair.Stop(ctx, h.pool, job.ID, r.Access.Name); err != nil && !errors.Is(err, dlqjobs.ErrState) {
		return err
	}
	return r.done(link("job", "id", job.ID))
}

// continueJob resumes a stopped job, or takes over one whose process seems to have died. If that process
// still runs, both drive the job, which is harmless.
func (h *Handler) continueJob(ctx context.Context, r *request) error {
	job, err := h.loadJob(ctx, r, "id")
	if err != nil {
		return err
	}
	state := h.stateOf(job, r.clock)
	canContinue := job.State == dlqjobs.Stopped || state.Orphaned()

	// "seen" has the job's version as the operator's page showed it. If the job was stopped again or continued
	// since then, it is not resumed, and err stays ErrUnchanged.
	err = actions.ErrUnchanged
	if r.value("seen") == state.Version() && canContinue {
		caution, cautionErr := h.actions.BeforeResumeJob(ctx, h.pool, &job)
		if err := cmp.Or(cautionErr, r.checkConfirmed(caution)); err != nil {
			return err
		}
		err = h.actions.ResumeJob(ctx, h.pool, &job, r.Access.Name)
	}
	switch {
	case errors.Is(err, actions.ErrUnchanged):
		return &problem{
			Status: http.StatusConflict, Title: "Nothing changed: your page was out of date", Next: link("job", "id", job.ID),
			Text: "The job was continued or stopped after you loaded the page.",
		}
	case errors.Is(err, dlqjobs.ErrStarted):
		return &problem{
			Status: http.StatusConflict, Title: "Nothing changed: another job started first", Next: causeLink(job.Filter.Group, job.Retrying),
			Text: "A newer job is working on the same messages.",
		}
	case err != nil:
		return err
	}
	return h.drive(r, job.ID)
}

// drive runs a job in the background. It waits briefly, so that the next page
// already shows the result of a small job.
func (h *Handler) drive(r *request, id int64) error {
	h.interruptions.byJob.Delete(id)
	ended := make(chan struct{})
	started := h.background.start(func(ctx context.Context) {
		defer close(ended)
		defer h.snapshots.expire()
		h.driveToEnd(ctx, id)
	})
	if !started {
		return errClosed
	}
	select {
	case <-ended:
	case <-time.After(time.Second):
	}
	return r.done(link("job", "id", id))
}

// driveToEnd drives a job, and outlasts outages of the database. Each step commits together with the job's
// progress, so a step whose connection broke is not repeated. Any other error interrupts the job.
func (h *Handler) driveToEnd(ctx context.Context, id int64) {
	for failures := 1; ; failures++ {
		_, err := h.repair.Drive(ctx, h.pool, id, nil)
		if err == nil || ctx.Err() != nil {
			return
		}
		logger := h.cfg.Logger.With(slog.Int64("job", id), slog.String("error", describe(err)))
		if !sqlstate.IsOutage(err) && !sqlstate.IsUnanswered(err) {
			logger.WarnContext(ctx, "console job interrupted")
			if job, loadErr := h.repair.Job(ctx, h.pool, id); loadErr == nil {
				h.interruptions.byJob.Store(id, interruption{drivenAt: job.DrivenAt, text: describe(err)})
			}
			return
		}
		logger.WarnContext(ctx, "console job is waiting for the database")
		if !pace.Sleep(jitter.Draw(200*time.Millisecond, dlqjobs.InterruptedAfter/3, failures), ctx.Done()) {
			return
		}
	}
}

// interruptions has the errors that have ended this console's work on jobs. They are kept in memory, because
// such an error may also prevent any write to the job.
type interruptions struct {
	byJob sync.Map // from the id of a job to its interruption
}

type interruption struct {
	drivenAt time.Time // that of the job after the error
	text     string
}

// of returns the error that has interrupted job. It returns "" if any process has worked on the job since.
func (all *interruptions) of(job *dlqjobs.Job) string {
	found, _ := all.byJob.Load(job.ID)
	if last, ok := found.(interruption); ok && last.drivenAt.Equal(job.DrivenAt) {
		return last.text
	}
	return ""
}
