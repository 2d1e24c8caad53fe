package console

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/tables/audit"
)

// maxJobs is the number of jobs that one page lists.
const maxJobs = 10

// jobState is a bulk job with the figures that pages show.
// A job replays, discards or assigns a fixed list of dead letters, or removes stored messages.
type jobState struct {
	dlqjobs.Job
	clock

	// Interruption is the error that has ended this console's work on the job, or "".
	Interruption string
}

func (h *Handler) stateOf(job dlqjobs.Job, now clock) jobState {
	return jobState{Job: job, clock: now, Interruption: h.interruptions.of(&job)}
}

// Succeeded counts the replayed messages that were handled or superseded. It leaves out the skipped ones,
// which include those that an operator has discarded.
func (j jobState) Succeeded() int64 { return j.Handled + j.Superseded }

// Finished counts the letters with a result.
func (j jobState) Finished() int64 { return j.Total - j.Left() - j.Pending() }

// InProgress reports whether the job still runs, or is done and some of its replays have no result yet.
func (j jobState) InProgress() bool {
	return j.State == dlqjobs.Running || j.State == dlqjobs.Done && j.Pending() > 0
}

// Orphaned reports whether the job is stored as running, but no process seems to work on it. This console
// knows that at once if its own work on the job has failed.
func (j jobState) Orphaned() bool {
	return j.Interrupted || j.State == dlqjobs.Running && j.Interruption != ""
}

// Version changes with each stop of the job. The button "Continue" sends it back. If the job was stopped
// again after the page was shown, the versions differ, and [Handler.continueJob] leaves the job stopped.
func (j jobState) Version() string { return strconv.FormatInt(j.EndedAt.UnixMicro(), 10) }

// AwaitsResults reports whether the job may be holding its letters back until its replays have results: see
// [dlqjobs.Config.MaxFailures].
func (j jobState) AwaitsResults() bool {
	awaitsSuccess := j.Succeeded() == 0 && j.Pending()+j.Failed() >= int64(j.MaxFailures)
	return j.MaxUnanswered() > 0 && j.Left() > 0 && (awaitsSuccess || j.Pending() >= j.MaxUnanswered())
}

// Remaining estimates the time until the last letter starts, or is 0.
func (j jobState) Remaining() time.Duration {
	if j.Rate <= 0 || j.State != dlqjobs.Running || j.AwaitsResults() {
		return 0
	}
	return time.Duration(float64(j.Left()) / j.Rate * float64(time.Second))
}

func (h *Handler) readJobs(ctx context.Context, now clock, f dlqjobs.JobFilter) ([]jobState, error) {
	jobs, err := h.repair.Jobs(ctx, h.pool, f)
	states := make([]jobState, len(jobs))
	for i, j := range jobs {
		states[i] = h.stateOf(j, now)
	}
	return states, err
}

// jobView is the page of one job.
type jobView struct {
	*frame
	Job jobState

	// Open counts the letters that Continue would change. It is 0 unless the job is stopped or orphaned.
	Open int64

	// Backlog is the rest of the stored messages that the job covers. It is zero in the same cases.
	Backlog dlqjobs.Backlog

	// Drained has the warnings about the messages that a drain lets run.
	Drained actions.DrainReport

	// Decisions has the note, the stops and the continuations of the job, oldest first.
	Decisions []audit.Decision

	// Places says where the replayed letters are now, and MorePlaces counts the letters of further places.
	Places     []place
	MorePlaces int64

	// Cause is the cause for which the job was started. It is nil if the job has another filter, or if no
	// letter of that cause is open.
	Cause *cause

	// Rest has the letters of Cause that are still open. It is empty unless this job is a successful try.
	Rest offer

	// Caution has the warnings for the letters that are still open.
	Caution actions.Caution
}

// place is a [dlqjobs.Place] with the id of its cause, if its letters are open.
type place struct {
	dlqjobs.Place
	Group string
}

// CanContinue reports whether a stopped or orphaned job has work left.
func (v jobView) CanContinue() bool { return v.Open+v.Backlog.Messages > 0 }

// MaxLocated is the number of letters that Places describes at most.
func (jobView) MaxLocated() int64 { return dlqjobs.MaxLocated }

// Awaited returns the consumers for which the job's replays are waiting, or would wait.
func (v jobView) Awaited() (names []string) {
	for _, p := range v.Places {
		if p.State == dlq.Replaying {
			names = append(names, p.Consumer)
		}
	}
	if v.Cause != nil && v.Job.Action == dlqjobs.Replay {
		names = append(names, v.Cause.Consumer)
	}
	return choices(names, "")
}

func (h *Handler) jobPage(ctx context.Context, r *request) error {
	r.Section, r.Title = "dead", "Progress"
	job, err := h.loadJob(ctx, r, "id")
	if err != nil {
		return err
	}
	if job.Action == dlqjobs.Remove {
		r.Section = "waiting"
	}
	v := jobView{frame: r.frame, Job: h.stateOf(job, r.clock), Rest: offer{frame: r.frame}}
	if v.Job.InProgress() && !v.Job.Orphaned() {
		r.Refresh = refreshQuickly
	}
	v.Decisions, err = h.decisions.List(ctx, h.pool, audit.Filter{JobID: job.ID, Limit: pageSize})
	if err != nil {
		return err
	}
	slices.Reverse(v.Decisions)
	if job.State == dlqjobs.Stopped || v.Job.Orphaned() {
		if err := h.addRest(ctx, &v); err != nil {
			return err
		}
		if job.Pending() > 0 && job.Left() < manyWaiting { // the count reads each remaining letter
			r.Refresh = refreshQuickly
		}
	}
	if v.Drained, err = h.actions.ReportDrain(ctx, h.pool, &job); err != nil {
		return err
	}
	if job.Drain && job.State == dlqjobs.Done { // the report reads each letter, and the job no longer changes
		r.Refresh = 0
	}
	if err := errors.Join(h.addPlaces(ctx, &v), h.addJobCause(ctx, &v)); err != nil {
		return err
	}
	if v.CanContinue() || v.Cause != nil && v.Cause.MayRepeat() {
		v.Caution, err = h.actions.BeforeResumeJob(ctx, h.pool, &v.Job.Job)
		if err != nil {
			return err
		}
	}
	return r.show("job", v)
}

// addRest sets v.Open and v.Backlog.
func (h *Handler) addRest(ctx context.Context, v *jobView) (err error) {
	if !v.Job.CoversMessages() {
		v.Open, err = h.repair.Remaining(ctx, h.pool, v.Job.ID)
		return err
	}
	v.Backlog, err = h.repair.Backlog(ctx, h.pool, &v.Job.Job)
	v.Open = v.Backlog.Letters
	return err
}

func (h *Handler) addPlaces(ctx context.Context, v *jobView) error {
	if v.Job.Action != dlqjobs.Replay {
		return nil
	}
	places, err := h.repair.Whereabouts(ctx, h.pool, v.Job.ID)
	if err != nil {
		return err
	}
	for _, p := range places {
		if len(v.Places) == rowsPerList {
			v.MorePlaces += p.Count
			continue
		}
		group, err := h.letters.GroupOf(ctx, h.pool, p.Sample)
		if err != nil && !errors.Is(err, dlq.ErrNotFound) { // the letter may be purged
			return err
		}
		v.Places = append(v.Places, place{p, group})
	}
	return nil
}

// addJobCause sets v.Cause and v.Rest. It needs the snapshot, the state that all pages share, which is nil
// until the console has read the database once.
func (h *Handler) addJobCause(ctx context.Context, v *jobView) error {
	f := dlq.Filter{Group: v.Job.Filter.Group}
	if f.Group == "" || v.Snapshot == nil {
		return nil
	}
	groups, err := h.letters.Groups(ctx, h.pool, f)
	if err != nil {
		return err
	}
	causes, err := h.readCauses(ctx, v.Snapshot, groups.List)
	if err != nil || len(causes) == 0 {
		return err
	}
	v.Cause = causes[0]
	if tried := v.Cause.Tried; tried != nil && tried.ID == v.Job.ID {
		v.Rest, err = h.readOffer(ctx, v.frame, f)
		v.Cause.Count = v.Rest.Count // the two counts come from different reads, and the page must show only one
	}
	return err
}

// loadJob loads the job whose id is in the request's parameter field.
func (h *Handler) loadJob(ctx context.Context, r *request, field string) (dlqjobs.Job, error) {
	id, err := r.id(field)
	if err != nil {
		return dlqjobs.Job{}, err
	}
	job, err := h.repair.Job(ctx, h.pool, id)
	if errors.Is(err, dlqjobs.ErrNoJob) {
		err = &problem{Status: http.StatusNotFound, Title: "There is no such job", Text: "Check the address."}
	}
	return job, err
}
