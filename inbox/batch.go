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

// handleGroup is [task.handle] for messages that share a slot. It makes their first attempt
// in one transaction. A message gets a goroutine of its own only if it may have to wait.
func (in *Inbox) handleGroup(group []*schedule.Entry) {
	batch := make([]*task, 0, len(group))
	for _, e := range group {
		if t := taskOf(e); t.joinBatch() {
			batch = append(batch, t)
		}
	}
	if len(batch) == 0 {
		return
	}
	// Handlers that lock rows by key then do so in one order, in every process.
	slices.SortFunc(batch, func(a, b *task) int { return bytes.Compare(a.Message.Key, b.Message.Key) })
	jobs, results := make([]*attempt.Job, len(batch)), make([]result.Result, len(batch))
	for i, t := range batch {
		jobs[i], t.batched = &t.Job, true
	}
	in.runJobs(batch[0].Context, jobs, results)
	in.journal.CatchUp(batch[0].Context)
	for i, t := range batch {
		t.proceed(t.Context, results[i])
	}
}

// joinBatch begins a task and admits it without a wait. If it returns false, the task goes on alone.
func (t *task) joinBatch() bool {
	if err := t.owner.refuse(t); err != nil {
		t.owner.conclude(t, 0, err)
		return false
	}
	ctx := t.begin(t.Context)
	t.Context = ctx
	res := t.identify(ctx)
	if res.Kind == 0 && t.copies().take(t.ID, t) == nil {
		if res = t.takeUp(); res.Kind == 0 && t.Plan.Claim == nil {
			return true
		}
	}
	t.proceed(ctx, res)
	return false
}

// proceed continues with a member's result, or with an attempt if it has none. It must not
// wait, because the other members keep the slot until this goroutine reaches them.
func (t *task) proceed(ctx context.Context, res result.Result) {
	if res.Err != nil || res.Kind == result.Recorded && t.in.shared.probeFailed.Load() { // the decision may need a probe
		t.crew().do(func() { t.pursueForOwner(ctx, t.decide(ctx, res)) })
		return
	}
	action := attemptAtOnce()
	if res.Kind != 0 {
		action = t.decide(ctx, res)
	}
	if action.Kind == policy.Acknowledge {
		t.pursueForOwner(ctx, action)
		return
	}
	t.crew().do(func() { t.pursueForOwner(ctx, action) })
}

func (t *task) pursueForOwner(ctx context.Context, action policy.Action) {
	outcome, err := t.pursue(ctx, action)
	t.owner.conclude(t, outcome, err)
}

// leaveSharedSlot waits for a slot of the task's own, if it shares one.
func (t *task) leaveSharedSlot(ctx context.Context) error {
	// If a handler of the batch has committed, no cancellation may prevent the letter.
	if t.entry.Group() == nil || t.batched && t.Plan.Work == result.DeadLetter {
		return nil
	}
	return t.rest(ctx, time.After(0), nil)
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
