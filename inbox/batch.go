package inbox

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/attempt"
	"github.com/semel-go/semel/inbox/internal/lanes"
	"github.com/semel-go/semel/inbox/internal/policy"
	"github.com/semel-go/semel/inbox/internal/result"
)

const (
	// maxBatch is the highest allowed [Config.MaxBatch].
	maxBatch = 1000

	// maxBatchedPayload is the size above which a message always runs alone.
	maxBatchedPayload = 256 << 10
)

// ErrNotStarted is the error of a message that [Inbox.ProcessBatch] did not start,
// because an earlier message of the call is unsettled. It wraps that message's error.
var ErrNotStarted = errors.New("an earlier message is unsettled")

// Result is the result of one message of [Inbox.ProcessBatch].
type Result struct {
	Outcome handler.Outcome
	Err     error // nil: the caller may acknowledge the message
}

// ProcessBatch is [Inbox.Process] for many messages, such as one poll of the caller's own
// consumer. Messages of one key are handled in the order given. Others run concurrently,
// and share transactions as [Config.MaxBatch] allows. With [Config.Serial], all run in the
// order given. It is safe for concurrent use.
//
// It always returns a result for each message, and the first of their errors. With a nil
// error the caller may acknowledge all messages. Otherwise it must wait, and repeat each
// message with an error. No message overtakes an unsettled one of its key: it gets
// [ErrNotStarted]. Once the database is found unavailable, the messages that still wait get
// [ErrOutage] without an attempt.
func (in *Inbox) ProcessBatch(ctx context.Context, msgs []*handler.Message) ([]Result, error) {
	results := make([]Result, len(msgs))
	err := in.accept(ctx, "handle", msgs...)
	if err == nil {
		err = in.intake.admit(ctx)
	}
	rest, restErr := results, err
	for chunk := range slices.Chunk(msgs, in.cfg.MaxInFlight) { // the chunks bound the number of goroutines
		if err != nil {
			break
		}
		if err = in.processChunk(ctx, chunk, rest[:len(chunk)]); err != nil {
			restErr = fmt.Errorf("%w: %w", ErrNotStarted, err)
		}
		rest = rest[len(chunk):]
	}
	for i := range rest {
		rest[i].Err = restErr
	}
	return results, err
}

func (in *Inbox) processChunk(ctx context.Context, msgs []*handler.Message, results []Result) (err error) {
	tasks := make([]*task, len(msgs))
	for i, msg := range msgs {
		tasks[i] = in.newTask(msg, policy.Process)
	}
	for i, r := range in.submit(ctx, tasks...) {
		results[i] = Result{r.Outcome, in.wrap("handle", msgs[i], r.Err)}
		err = cmp.Or(err, results[i].Err)
	}
	return err
}

// submission is the tasks of one call that the dispatcher starts in other goroutines.
type submission struct {
	// unsettled maps a lane key to the first error among its tasks.
	unsettled sync.Map

	// open counts the tasks without a result. The last one closes done.
	open atomic.Int64
	done chan struct{}
}

// submitted is the [owner] of one task of a submission.
type submitted struct {
	Result
	of *submission
}

// submit settles tasks and returns their results in order. When ctx ends, it takes back the
// tasks that have not started, and waits for the others.
func (in *Inbox) submit(ctx context.Context, tasks ...*task) []submitted {
	s := &submission{done: make(chan struct{})}
	s.open.Store(int64(len(tasks)))
	owners, entries := make([]submitted, len(tasks)), make([]*lanes.Entry, len(tasks))
	for i, t := range tasks {
		owners[i].of, entries[i] = s, &t.entry
		t.owner, t.Context = &owners[i], ctx
		t.joinRead()
		if t.entry.Shares && !t.needsUserCode() { // a batch would keep its slot while it hashes payloads
			t.Identity = t.identityWithoutUserCode()
		}
	}
	in.dispatcher.Submit(entries, start)
	select {
	case <-s.done:
	case <-ctx.Done():
		for _, e := range in.dispatcher.Recall(entries) {
			taskOf(e).owner.conclude(taskOf(e), 0, context.Cause(ctx))
		}
		<-s.done
	}
	return owners
}

// refuse keeps a task from overtaking an unsettled one of its key, and from starting in an outage or a pause.
func (o *submitted) refuse(t *task) error {
	if t.Context.Err() != nil {
		return context.Cause(t.Context)
	}
	if cause, ok := o.of.unsettled.Load(t.entry.Key); ok {
		return fmt.Errorf("%w: %w", ErrNotStarted, cause.(error))
	}
	return t.mayStart(t.Context)
}

func (o *submitted) conclude(t *task, outcome handler.Outcome, err error) {
	o.Result = Result{outcome, err}
	if err != nil && t.entry.Key != 0 {
		o.of.unsettled.LoadOrStore(t.entry.Key, err)
	}
	t.in.dispatcher.Leave(&t.entry, nil)
	if o.of.open.Add(-1) == 0 {
		close(o.of.done)
	}
}

// batchSize is the current size of batches, which all workers adapt together.
type batchSize struct {
	mu sync.Mutex // guards BatchSize
	policy.BatchSize
}

// mayShare reports whether the task's first attempt may be part of a batch. Its plan and its
// history can change after it is made, so [task.joinBatch] asks again.
func (t *task) mayShare() bool {
	usesBatches := t.in.cfg.MaxBatch > 1 && t.in.cfg.Prepare == nil
	if !usesBatches || len(t.Message.Payload) > maxBatchedPayload || t.in.runner.MayAskForStep(t.Message.Type) {
		return false
	}
	// A message that has failed before, or may have crashed a process, could undo the batch.
	neverFailed := t.Failures.Attempts == 0 && t.Plan.Claim == nil && t.Replay == nil && !t.isSuspect()
	return t.Plan.Work == result.Handle && neverFailed && !isNamedTimer(t.Message)
}

// awaitsItsPoll reports whether the task waits for the other rows of the poller's poll, so that they
// form a batch. With a codec it does not, because each of them may call a key service.
func (t *task) awaitsItsPoll() bool { return t.Row != nil && t.entry.Shares && t.in.cfg.Codec == nil }

// handleGroup is [task.handle] for messages that share a slot. It makes their first attempt
// in one transaction. A message gets a goroutine of its own only if it may have to wait.
func (in *Inbox) handleGroup(group []*lanes.Entry) {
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

// joinBatch begins a task and admits it without a wait for another task. If it returns false, the task goes on alone.
func (t *task) joinBatch() bool {
	if err := t.owner.refuse(t); err != nil {
		t.owner.conclude(t, 0, err)
		return false
	}
	ctx := t.begin(t.Context)
	t.Context = ctx
	res := t.identify(ctx)
	if !res.Stops() && t.copies().take(t.ID, t) == nil {
		res = t.takeUp(ctx)
		if !res.Stops() && t.mayShare() && !t.lineForbidsBatch() {
			return true
		}
	}
	t.proceed(ctx, res)
	return false
}

// proceed continues with a member's result, or with an attempt if it has none. It must not
// wait, because the other members keep the slot until this goroutine reaches them.
func (t *task) proceed(ctx context.Context, res result.Result) {
	needsDatabase := res.Err != nil || t.Unconfirmed(res) // for a probe, or for the barrier
	if needsDatabase {
		t.goroutines().do(func() { t.pursueForOwner(ctx, t.decide(ctx, res)) })
		return
	}
	action := attemptAtOnce()
	if res.Stops() {
		action = t.decide(ctx, res)
	}
	if action.Kind == policy.Acknowledge {
		t.pursueForOwner(ctx, action)
		return
	}
	t.goroutines().do(func() { t.pursueForOwner(ctx, action) })
}

func (t *task) pursueForOwner(ctx context.Context, action policy.Action) {
	outcome, err := t.pursue(ctx, action)
	t.owner.conclude(t, outcome, err)
}

// leaveSharedSlot waits for a slot of the task's own, if it shares one.
func (t *task) leaveSharedSlot(ctx context.Context) error {
	// If a handler of the batch has committed, no cancellation may prevent the letter.
	writesLetterAtOnce := t.batched && t.Plan.Work == result.DeadLetter
	if t.entry.Group() == nil || writesLetterAtOnce {
		return nil
	}
	return t.rest(ctx, time.After(0), nil)
}

// runJobs runs one transaction and adapts the size of batches to its result.
func (in *Inbox) runJobs(ctx context.Context, jobs []*attempt.Job, results []result.Result) {
	began := time.Now()
	in.runner.Run(ctx, jobs, results)
	for i := range results {
		results[i].Began = began
	}
	if in.cfg.MaxBatch == 1 {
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
		if cause := results[undone].Err; errors.Is(cause, result.ErrUnprepared) || errors.Is(cause, result.ErrMetLine) {
			return // that type or key joins no later batch, so smaller batches would not help
		}
	}

	t := policy.Transaction{
		Messages: len(jobs), Began: began, Ended: time.Now(),
		Handlers: jobs[0].HandlerTime(), Started: jobs[0].HandlersStarted(), Undone: undone >= 0,
	}
	b := &in.batchSize
	b.mu.Lock()
	defer b.mu.Unlock()
	before := b.Size
	b.BatchSize = b.After(t)
	in.runner.SetBatchLockTimeout(b.LockTimeout())
	if b.Size != before {
		in.dispatcher.SetGroupSize(b.Size)
	}
}
