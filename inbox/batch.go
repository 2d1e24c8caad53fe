package inbox

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/semel-go/semel/inbox/internal/attempt"
	"github.com/semel-go/semel/inbox/internal/lanes"
	"github.com/semel-go/semel/inbox/internal/policy"
	"github.com/semel-go/semel/inbox/internal/result"
)

// The dispatcher (package lanes) has one slot for each worker, and a message needs a slot to run. With
// [Config.MaxBatch], the dispatcher gives one slot to several waiting messages of different keys.
// They are the members of a batch, and make their first attempt in one transaction. If that is rolled
// back ("undone"), each member continues alone.

const (
	// maxBatch is the highest allowed [Config.MaxBatch].
	maxBatch = 1000

	// maxBatchedPayload is the size above which a message always runs alone.
	maxBatchedPayload = 256 << 10
)

// batcher decides which messages may join a batch, and adapts the size of batches to their results. It is
// safe for concurrent use.
type batcher struct {
	cfg        *Config
	runner     *attempt.Runner
	dispatcher *lanes.Dispatcher
	reporter   *reporter

	mu   sync.Mutex // guards size
	size policy.BatchSize
}

func newBatcher(cfg *Config, runner *attempt.Runner, dispatcher *lanes.Dispatcher, reporter *reporter) *batcher {
	b := &batcher{
		cfg: cfg, runner: runner, dispatcher: dispatcher, reporter: reporter,
		size: policy.BatchSize{Size: cfg.MaxBatch, Max: cfg.MaxBatch},
	}
	dispatcher.SetGroupSize(cfg.MaxBatch)
	runner.SetBatchLockTimeout(b.size.LockTimeout())
	return b
}

// accepts reports whether the message's first attempt may be part of a batch. Its plan and its
// history can change after its arrival, so [inflight.joinBatch] asks again.
func (b *batcher) accepts(it *attempt.Item, isSuspect bool) bool {
	// A prepare step runs outside the transaction, so a message that may need one cannot share a transaction.
	usesBatches := b.cfg.MaxBatch > 1 && b.cfg.Prepare == nil
	if !usesBatches || len(it.Message.Payload) > maxBatchedPayload || b.runner.MayAskForStep(it.Message.Type) {
		return false
	}
	// A message that has failed before, or may have crashed a process, could undo the batch. A replay has
	// failed before too. If the plan has a Claim, the next attempt must first check whether an earlier
	// handler has committed that claim. [isNamedTimer] says why a timer with a name runs alone.
	neverFailed := it.Failures.Attempts == 0 && it.Plan.Claim == nil && it.Replay == nil && !isSuspect
	return it.Plan.Work == result.Handle && neverFailed && !isNamedTimer(it.Message)
}

// adaptSize counts an attempt that has just ended, and adapts the size of later batches to its results.
func (b *batcher) adaptSize(ctx context.Context, items []*attempt.Item, results []result.Result, began time.Time) {
	if b.cfg.MaxBatch == 1 {
		return
	}
	if len(items) > 1 {
		b.reporter.counters.batches.Add(1)
		b.reporter.counters.batched.Add(int64(len(items)))
	}
	undone := slices.IndexFunc(results, func(res result.Result) bool { return res.Kind == result.Undone })
	if undone >= 0 {
		b.reporter.counters.batchesUndone.Add(1)
		b.reporter.log().DebugContext(ctx, "batch rolled back: running its messages individually", slog.Int("messages", len(items)), slog.Any("error", results[undone].Err))

		// A member needs a prepare step, or its key waits in a backlog. That type or key joins no later
		// batch, so smaller batches would not help.
		if cause := results[undone].Err; errors.Is(cause, result.ErrUnprepared) || errors.Is(cause, result.ErrMetBacklog) {
			return
		}
	}

	t := policy.Transaction{
		Messages: len(items), Began: began, Ended: time.Now(),
		Handlers: items[0].HandlerTime(), Started: items[0].HandlersStarted(), Undone: undone >= 0,
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	before := b.size.Size
	b.size = b.size.After(t)
	b.runner.SetBatchLockTimeout(b.size.LockTimeout())
	if b.size.Size != before {
		b.dispatcher.SetGroupSize(b.size.Size)
	}
}

// settleAndAnswerBatch is [inflight.settleAndAnswer] for messages that share a slot. It makes their first attempt
// in one transaction. A message gets a goroutine of its own only if it may have to wait.
func (in *Inbox) settleAndAnswerBatch(group []*lanes.Entry) {
	batch := make([]*inflight, 0, len(group))
	for _, e := range group {
		if m := inflightOf(e); m.joinBatch() {
			batch = append(batch, m)
		}
	}
	if len(batch) == 0 {
		return
	}
	// Handlers that lock rows by key then do so in one order, in every process.
	slices.SortFunc(batch, func(a, b *inflight) int { return bytes.Compare(a.Message.Key, b.Message.Key) })
	items, results := make([]*attempt.Item, len(batch)), make([]result.Result, len(batch))
	for i, m := range batch {
		items[i], m.batched = &m.Item, true
	}
	in.runAttempt(batch[0].Context, items, results)
	in.journal.RemoveLeftoverMarks(batch[0].Context)
	for i, m := range batch {
		m.continueAlone(m.Context, results[i])
	}
}

// joinBatch admits a message to a batch, and never waits for another message. If it returns false, the
// message is answered already, or continues alone.
func (m *inflight) joinBatch() bool {
	if err := cmp.Or(m.owner.checkBeforeStart(m), m.checkDrain()); err != nil {
		m.owner.answerAndLeave(m, 0, err)
		return false
	}
	ctx := m.begin(m.Context)
	m.Context = ctx

	// A result that Stops has already decided the attempt, so the remaining steps are skipped. Copies of a
	// message take turns through a lock on their id. take returns nil if m has got that lock. Otherwise m
	// would have to wait for a copy, so it continues alone.
	res := m.identify(ctx)
	if !res.Stops() && m.copies().take(m.ID, m) == nil {
		res = m.finishAdmission(ctx)
		if !res.Stops() && m.in.batcher.accepts(&m.Item, m.isSuspect()) && !m.backlog.ForbidsBatch() {
			return true
		}
	}
	m.continueAlone(ctx, res)
	return false
}

// continueAlone takes a member out of its batch. The policy decides on res, or the message makes its own
// attempt if res is zero.
//
// One goroutine calls it for all members in turn, and they keep their slot until then. So it must not wait:
// it answers a settled member itself, and starts a goroutine for any other.
func (m *inflight) continueAlone(ctx context.Context, res result.Result) {
	needsDatabase := res.Err != nil || m.Unconfirmed(res) // for a probe, or to wait for a synchronous standby
	if needsDatabase {
		m.goroutines().do(func() { m.resumeAndAnswer(ctx, m.decideAfterAttempt(ctx, res)) })
		return
	}
	action := attemptAtOnce()
	if res.Stops() {
		action = m.decideAfterAttempt(ctx, res)
	}
	if action.Kind == policy.Acknowledge {
		m.resumeAndAnswer(ctx, action)
		return
	}
	m.goroutines().do(func() { m.resumeAndAnswer(ctx, action) })
}

// resumeAndAnswer follows action and any further ones until the message ends, and then tells its owner.
func (m *inflight) resumeAndAnswer(ctx context.Context, action policy.Action) {
	outcome, err := m.attemptUntilSettled(ctx, action)
	m.owner.answerAndLeave(m, outcome, err)
}

// leaveSharedSlot precedes an attempt that the message makes alone. If the message still shares the slot of
// its batch, it gives that up and waits for a slot of its own.
func (m *inflight) leaveSharedSlot(ctx context.Context) error {
	// A handler may have committed the batch's transaction itself, and with it the claims. A redelivery would
	// then be a duplicate, so only this run can write the member's dead letter. The member therefore keeps the
	// shared slot, because a wait for another one could be cancelled.
	writesLetterAtOnce := m.batched && m.Plan.Work == result.DeadLetter
	if m.entry.Group() == nil || writesLetterAtOnce {
		return nil
	}
	return m.rest(ctx, time.After(0), nil) // frees the slot, and at once queues for a new one
}
