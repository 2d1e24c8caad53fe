package console

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"time"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/inbox/repair"
)

const (
	// maxJobs is the number of jobs that one page lists.
	maxJobs = 10

	// orphanedAfter is how long a job may show no sign of its process before it counts as interrupted.
	orphanedAfter = 15 * time.Second
)

// jobState is a bulk job with the figures that pages show.
// A job replays, discards or assigns a fixed list of dead letters.
type jobState struct {
	repair.Job
	clock
}

// Succeeded counts the replayed messages that need no further decision.
func (j jobState) Succeeded() int64 { return j.Handled + j.Superseded + j.Skipped }

// Failed counts the replayed messages that are dead again or wait for a retry.
func (j jobState) Failed() int64 { return j.DiedAgain + j.Failing }

// Pending counts the replayed messages without a result.
func (j jobState) Pending() int64 { return j.Waiting - j.Failing }

// Finished counts the letters with a result.
func (j jobState) Finished() int64 { return j.Total - j.Left() - j.Pending() }

// InProgress reports whether the job still runs, or is done and some of its replays have no result yet.
func (j jobState) InProgress() bool {
	return j.State == repair.Running || j.State == repair.Done && j.Pending() > 0
}

// Orphaned reports whether the job is stored as running, but its process seems to have died. DrivenAt is
// when a process last worked on the job. It is zero in a new job, so the job's age is checked too.
func (j jobState) Orphaned() bool {
	return j.State == repair.Running && j.Now.Sub(j.DrivenAt) > orphanedAfter && j.Now.Sub(j.CreatedAt) > orphanedAfter
}

// Version changes with each stop of the job. The button "Continue" sends it back. If the job was stopped
// again after the page was shown, the versions differ, and [Handler.continueJob] leaves the job stopped.
func (j jobState) Version() string { return strconv.FormatInt(j.EndedAt.UnixMicro(), 10) }

// Remaining estimates the time until the last letter starts, or is 0.
func (j jobState) Remaining() time.Duration {
	if j.Rate <= 0 || j.State != repair.Running {
		return 0
	}
	return time.Duration(float64(j.Left()) / j.Rate * float64(time.Second))
}

func (h *Handler) readJobs(ctx context.Context, now clock, f repair.JobFilter) ([]jobState, error) {
	jobs, err := h.repair.Jobs(ctx, h.pool, f)
	states := make([]jobState, len(jobs))
	for i, j := range jobs {
		states[i] = jobState{j, now}
	}
	return states, err
}

// jobView is the page of one job.
type jobView struct {
	*frame
	Job jobState

	// Cause is the cause of the job's letters. It is nil if no letter of that
	// cause is open.
	Cause *cause

	// Rest has the letters of Cause that are still open, for the button that replays them.
	Rest offer
}

func (h *Handler) jobPage(ctx context.Context, r *request) error {
	r.Section, r.Title = "dead", "Progress"
	job, err := h.loadJob(ctx, r)
	if err != nil {
		return err
	}
	v := jobView{frame: r.frame, Job: jobState{job, r.clock}, Rest: offer{frame: r.frame}}
	if v.Job.InProgress() || job.State == repair.Stopped && v.Job.Pending() > 0 {
		r.Refresh = refreshQuickly
	}

	// If the job was started for one cause, the page also shows that cause. readCauses needs the snapshot, the
	// state that all pages share, which is nil until the console has read the database once.
	if f := (dlq.Filter{Group: job.Filter.Group}); f.Group != "" && r.Snapshot != nil {
		groups, err := h.letters.Groups(ctx, h.pool, f)
		if err != nil {
			return err
		}
		causes, err := h.readCauses(ctx, r.Snapshot, groups.List)
		if err != nil {
			return err
		}
		for _, c := range causes { // at most one, because f names a group
			v.Cause = c
			v.Rest.Selection, err = h.repair.Select(ctx, h.pool, f)
			if err != nil {
				return err
			}
			v.Cause.Count = v.Rest.Count // the two counts come from different reads, and the page must show only one
		}
	}
	return r.show("job", v)
}

func (h *Handler) loadJob(ctx context.Context, r *request) (repair.Job, error) {
	id, err := r.id("id")
	if err != nil {
		return repair.Job{}, err
	}
	job, err := h.repair.Job(ctx, h.pool, id)
	if errors.Is(err, repair.ErrNoJob) {
		err = &problem{Status: http.StatusNotFound, Title: "There is no such job", Text: "Check the address."}
	}
	return job, err
}
