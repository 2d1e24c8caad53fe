package dlqjobs

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/tables/stored"
)

const (
	defaultJobs = 20

	// maxUnsettled is the number of replays of an ended job that may be missing from its stored counters. Each
	// read must count those again, so above this number [Store.settleEnded] stores their results.
	maxUnsettled = 100

	// InterruptedAfter is how long a running job may be without a driver before it counts as [Job.Interrupted].
	InterruptedAfter = 15 * time.Second
)

// State is the state of a job. The texts are stored.
type State string

// The states. A job is Done when it has started or refused all its letters.
// Their replays may still wait. A job that drains is Done when all its stored messages have left the inbox.
const (
	Running State = "running"
	Stopped State = "stopped"
	Done    State = "done"
)

// Cause says why a job is [Stopped]. The texts are stored.
type Cause string

// The causes. The try of a job is the first few replays, which it makes as a test; see [Config.Try].
const (
	// ByOperator: an operator called [Store.Stop].
	ByOperator Cause = "operator"
	// DieAgain: [Config.MaxFailures] replays have failed.
	DieAgain Cause = "die_again"
	// TryFailed: a replay of the try has failed.
	TryFailed Cause = "try_failed"
	// TryTimeout: a replay of the try had no result within [Config.TryWait].
	TryTimeout Cause = "try_timeout"
	// NoConsumer: no process took any replay of the try within [Config.TryWait]. With [Config.Drain]: the
	// consumer is paused or not running.
	NoConsumer Cause = "no_consumer"
	// Blocked: each key that the job drains waits for a message that the job may not drop; see [Store.Backlog].
	Blocked Cause = "blocked"
	// Stalled: none of the job's stored messages has left the inbox within [Config.TryWait].
	Stalled Cause = "stalled"
)

// Job is one decision on a fixed list of dead letters, with its progress.
type Job struct {
	ID int64

	// Config has its defaults filled in. Filter selected the letters.
	Config
	Filter dlq.Filter

	// Retrying is the group of stored messages that a [Remove] has selected, and Search the text that
	// their errors must contain.
	Retrying, Search string
	Cover

	// Cause and StoppedBy are set while the job is [Stopped].
	State     State
	Cause     Cause
	StoppedBy string

	// Interrupted reports that the job is [Running], but that no process seems to drive it.
	Interrupted bool

	// Trying reports that the try has not succeeded yet.
	Trying bool

	// Total is the length of the list. The job has changed Started letters. It has
	// left Refused letters unchanged, because they were redacted, were no longer open, or had failed
	// with another cause.
	Total, Started, Refused int64

	// These divide the started letters of a [Replay]. Superseded and Skipped had no
	// effect. A letter that was discarded during its replay counts as skipped.
	// A replay that outlasts the job counts when it ends. Later replays, discards and
	// purges of its letter change no result.
	Handled, Superseded, Skipped, DiedAgain, Waiting int64

	// Failing is the part of Waiting that has failed again and waits for a retry.
	Failing int64

	// DrivenAt is when [Store.Drive] last worked on the job, and EndedAt is when the job stopped running. Both
	// may be zero.
	CreatedAt, DrivenAt, EndedAt time.Time
}

// Left returns the number of letters that the job has not reached yet.
func (j Job) Left() int64 { return j.Total - j.Started - j.Refused }

// Failed returns the number of replays that are dead letters again, or wait for a retry.
func (j Job) Failed() int64 { return j.DiedAgain + j.Failing }

// Pending returns the number of replays that have neither ended nor failed.
func (j Job) Pending() int64 { return j.Waiting - j.Failing }

// scope is the content of a job's column filter.
type scope struct {
	dlq.Filter
	Retrying string `json:",omitempty"`
	Search   string `json:",omitempty"`
	Cover
}

// status is a job with the counts that only its driver needs.
type status struct {
	Job

	// ready counts the waiting replays that no poller has taken.
	ready int64

	// accepted counts the failures before the job was resumed. They no longer stop it.
	accepted int64

	// overdue reports that TryWait has passed since the last letter started, and since the
	// last pause of its consumer.
	overdue bool
}

// Job returns a job with its current counts. Its cost grows with the number of
// waiting replays. The error wraps [ErrNoJob] for an unknown id.
//
// A replay may end after its job. If the database role may write, Job and [Store.Jobs] store
// such late results. With a read-only role, each call counts them again, which costs as much
// as counting waiting replays.
func (s Store) Job(ctx context.Context, db inboxstore.DB, id int64) (Job, error) {
	s.settleEnded(ctx, db)
	st, err := s.status(ctx, db, id)
	if err != nil {
		return Job{}, fmt.Errorf("load job %d: %w", id, err)
	}
	return st.Job, nil
}

// settleEnded adds the results of replays that have outlasted their job to its stored counters. A running
// job has [Store.Drive] for that. It ignores errors, because a read counts the missing results itself, only
// more slowly.
func (s Store) settleEnded(ctx context.Context, db inboxstore.DB) {
	ids, _ := pgscan.All(ctx, db, pgx.RowTo[int64], s.sql("unsettled"), maxUnsettled)
	for _, id := range ids {
		_ = inTx(ctx, db, func(tx pgx.Tx) error { return s.settle(ctx, tx, id) })
	}
}

func (s Store) status(ctx context.Context, q pgscan.Querier, id int64) (status, error) {
	// The arguments after id mean any state, any group, and at most one job.
	found, err := pgscan.All(ctx, q, decodeStatus, s.sql("jobs"), id, "", "", 1, stored.Interval(InterruptedAfter))
	if err != nil || len(found) == 0 {
		return status{}, cmp.Or(err, ErrNoJob)
	}
	return found[0], nil
}

// JobFilter selects jobs. The zero value matches all.
type JobFilter struct {
	// State and Group, the group of the job's filter, must match unless they are empty.
	State State
	Group string

	// Limit is the maximum number of jobs. Defaults to 20.
	Limit int
}

// Jobs returns the matching jobs, newest first.
func (s Store) Jobs(ctx context.Context, db inboxstore.DB, f JobFilter) ([]Job, error) {
	if f.Limit < 0 {
		return nil, fmt.Errorf("list jobs: %w: limit %d must not be negative", ErrInvalid, f.Limit)
	}
	s.settleEnded(ctx, db)
	jobs, err := pgscan.All(ctx, db, func(row pgx.CollectableRow) (Job, error) {
		st, err := decodeStatus(row)
		return st.Job, err
	}, s.sql("jobs"), nil, string(f.State), strings.ToLower(f.Group), cmp.Or(f.Limit, defaultJobs), stored.Interval(InterruptedAfter))
	if err != nil {
		return nil, fmt.Errorf("list jobs: %w", err)
	}
	return jobs, nil
}

func decodeStatus(row pgx.CollectableRow) (st status, err error) {
	var filter, rate string
	var tryWait int64
	var created, driven, ended pgtype.Timestamptz
	err = row.Scan(&st.ID, &st.Action, &st.By, &st.Owner, &rate, &st.MaxFailures, &st.Try, &tryWait, &filter,
		&st.State, &st.Cause, &st.StoppedBy, &st.Trying, &st.Total, &st.Started, &st.Refused,
		&st.Handled, &st.Superseded, &st.Skipped, &st.DiedAgain, &st.Waiting, &st.Failing, &st.ready, &st.accepted, &st.overdue,
		pgscan.Time(&created), pgscan.Time(&driven), pgscan.Time(&ended), &st.Interrupted)
	if err != nil {
		return st, err
	}
	st.TryWait = time.Duration(tryWait) * time.Microsecond
	st.CreatedAt, st.DrivenAt, st.EndedAt = msgrow.UTC(created), msgrow.UTC(driven), msgrow.UTC(ended)
	st.Rate, err = strconv.ParseFloat(rate, 64)
	var sc scope
	err = cmp.Or(err, json.Unmarshal([]byte(filter), &sc))
	st.Filter, st.Retrying, st.Search = sc.Filter, sc.Retrying, sc.Search
	st.Cover, st.Drain = sc.Cover, sc.Behind > 0
	if st.Retrying != "" {
		st.Action = Remove
	}
	return st, err
}

// Letters returns the ids of the letters that a job has started and refused, in
// ascending order. Both are empty for an unknown job.
func (s Store) Letters(ctx context.Context, db inboxstore.DB, id int64) (started, refused []int64, err error) {
	var letter int64
	var isRefused bool
	err = pgscan.Each(ctx, db, []any{&letter, &isRefused}, func() {
		if isRefused {
			refused = append(refused, letter)
		} else {
			started = append(started, letter)
		}
	}, s.sql("reached"), id)
	if err != nil {
		return nil, nil, fmt.Errorf("list the dead letters of job %d: %w", id, err)
	}
	return started, refused, nil
}
