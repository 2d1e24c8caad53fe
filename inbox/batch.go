package inbox

import (
	"bytes"
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/semel-go/semel/inbox/internal/attempt"
	"github.com/semel-go/semel/inbox/internal/policy"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/inbox/internal/schedule"
)

const (
	maxBatch          = 1000
	maxBatchedPayload = 256 << 10
)

type batchSize struct {
	mu sync.Mutex // guards BatchSize
	policy.BatchSize
}

// mayShare reports whether the task's first attempt may be part of a batch.
func (t *task) mayShare() bool {
	return t.in.cfg.MaxBatch > 1 && t.in.cfg.Prepare == nil && len(t.Message.Payload) <= maxBatchedPayload &&
		t.Plan.Work == result.Handle && t.Failures.Attempts == 0 && t.Replay == nil && !t.isSuspect()
}

// attemptInGroup makes the first attempt of a task that shares its slot, together with
// the others. Any other attempt has no result, and usually waits for a slot of its own.
func (t *task) attemptInGroup(ctx context.Context) result.Result {
	if t.batched == nil && t.Plan.Work == result.Handle && t.Plan.Claim == nil {
		t.Context = ctx
		t.in.schedule.Together(&t.entry, func(members []*schedule.Entry) { t.in.runBatch(ctx, members) })
		return *t.batched
	}
	if t.batched != nil && t.Plan.Work == result.DeadLetter {
		return result.Result{} // a handler has committed, so no cancellation may prevent the letter
	}
	if err := t.rest(ctx, time.After(0), nil); err != nil {
		return stopped(err)
	}
	return result.Result{}
}

// runBatch runs while the goroutines of all members wait for it.
func (in *Inbox) runBatch(ctx context.Context, members []*schedule.Entry) {
	// Handlers that lock rows by key then do so in one order, in every process.
	slices.SortFunc(members, func(a, b *schedule.Entry) int { return bytes.Compare(taskOf(a).Message.Key, taskOf(b).Message.Key) })
	jobs, results := make([]*attempt.Job, len(members)), make([]result.Result, len(members))
	for i, e := range members {
		jobs[i], taskOf(e).batched = &taskOf(e).Job, &results[i]
	}
	in.runJobs(ctx, jobs, results)
}

// runJobs runs one transaction and adapts the size of batches to its result.
func (in *Inbox) runJobs(ctx context.Context, jobs []*attempt.Job, results []result.Result) {
	began := time.Now()
	if in.runner.Run(ctx, jobs, results); in.cfg.MaxBatch == 1 {
		return
	}
	if len(jobs) > 1 {
		in.counters.batches.Add(1)
		in.counters.batched.Add(int64(len(jobs)))
	}
	undone := slices.IndexFunc(results, func(res result.Result) bool { return res.Kind == result.Undone })
	if undone >= 0 {
		in.counters.batchesUndone.Add(1)
		in.log().DebugContext(ctx, "batch rolled back: its messages run alone", slog.Int("messages", len(jobs)), slog.Any("error", results[undone].Err))
	}

	b := &in.shared.batchSize
	b.mu.Lock()
	defer b.mu.Unlock()
	before := b.Size
	if b.BatchSize = b.After(len(jobs), time.Since(began), undone >= 0); b.Size != before {
		in.schedule.SetGroupSize(b.Size)
	}
}
