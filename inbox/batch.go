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

// The dispatcher (package lanes) has one slot for each worker, and a message needs a slot to run. With
// [Config.MaxBatch], the dispatcher gives one slot to several waiting messages of different keys.
// They are the members of a batch, and make their first attempt in one transaction. If that is rolled
// back ("undone"), each member continues alone.
//
// This file also has [Inbox.ProcessBatch], which queues many messages at once, with or without batches.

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
		err = in.intake.checkOpen(ctx)
	}

	// After an error no further chunk starts. rest has the results of the messages that have not started,
	// and these get restErr.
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

// processChunk settles msgs and fills in their results. It returns the first of their errors.
func (in *Inbox) processChunk(ctx context.Context, msgs []*handler.Message, results []Result) (err error) {
	inflights := make([]*inflight, len(msgs))
	for i, msg := range msgs {
		inflights[i] = in.newInflight(msg, policy.Process)
	}
	for i, r := range in.submit(ctx, inflights...) {
		results[i] = Result{r.Outcome, in.wrap("handle", msgs[i], r.Err)}
		err = cmp.Or(err, results[i].Err)
	}
	return err
}

// submission tracks the messages of one call of Process or ProcessBatch. The dispatcher starts them in other
// goroutines, while the caller waits in [Inbox.submit].
type submission struct {
	// unsettled maps the key of a lane to the first error among its messages. The later messages of that lane
	// do not start, because they would overtake the one that the caller must repeat.
	unsettled sync.Map

	// open counts the messages without a result. The last one closes done.
	open atomic.Int64
	done chan struct{}
}

// submitted receives the result of one message of a submission. It is that message's [owner].
type submitted struct {
	Result
	of *submission
}

// submit settles messages and returns their results in order. When ctx ends, it takes back the
// messages that have not started, and waits for the others.
func (in *Inbox) submit(ctx context.Context, inflights ...*inflight) []submitted {
	s := &submission{done: make(chan struct{})}
	s.open.Store(int64(len(inflights)))
	owners, entries := make([]submitted, len(inflights)), make([]*lanes.Entry, len(inflights))
	for i, m := range inflights {
		owners[i].of, entries[i] = s, &m.entry
		m.owner, m.Context = &owners[i], m.withRequests(ctx)
		m.joinRead() // see duplicate_shortcut.go

		// A message that may join a batch gets its id and fingerprint now. Otherwise the batch would occupy its
		// slot while it hashes the payloads.
		if m.entry.Shares && !m.in.identity.NeedsUserCode(&m.Item) {
			m.setIdentity(m.in.identity.WithoutUserCode(&m.Item))
		}
	}
	in.dispatcher.Submit(entries, startInSlot)
	select {
	case <-s.done:
	case <-ctx.Done():
		for _, e := range in.dispatcher.Recall(entries) {
			inflightOf(e).owner.answerAndLeave(inflightOf(e), 0, context.Cause(ctx))
		}
		<-s.done
	}
	return owners
}

// checkBeforeStart keeps a message from overtaking an unsettled one of its key, and from starting in an outage or a pause.
func (o *submitted) checkBeforeStart(m *inflight) error {
	if m.Context.Err() != nil {
		return context.Cause(m.Context)
	}
	if cause, ok := o.of.unsettled.Load(m.entry.Key); ok {
		return fmt.Errorf("%w: %w", ErrNotStarted, cause.(error))
	}
	return m.mayStart(m.Context)
}

func (o *submitted) answerAndLeave(m *inflight, outcome handler.Outcome, err error) {
	o.Result = Result{outcome, err}
	if err != nil && m.entry.Key != 0 { // a message with the key 0 is in no lane, and has no order
		o.of.unsettled.LoadOrStore(m.entry.Key, err)
	}
	m.in.dispatcher.Leave(&m.entry, nil)
	if o.of.open.Add(-1) == 0 {
		close(o.of.done)
	}
}

// batchSize is the current size of batches, which all workers adapt together.
type batchSize struct {
	mu sync.Mutex // guards BatchSize
	policy.BatchSize
}

// mayShare reports whether the message's first attempt may be part of a batch. Its plan and its
// history can change after its arrival, so [inflight.joinBatch] asks again.
func (m *inflight) mayShare() bool {
	// A prepare step runs outside the transaction, so a message that may need one cannot share a transaction.
	usesBatches := m.in.cfg.MaxBatch > 1 && m.in.cfg.Prepare == nil
	if !usesBatches || len(m.Message.Payload) > maxBatchedPayload || m.in.runner.MayAskForStep(m.Message.Type) {
		return false
	}
	// A message that has failed before, or may have crashed a process, could undo the batch. A replay has
	// failed before too. If the plan has a Claim, the next attempt must first check whether an earlier
	// handler has committed that claim. [isNamedTimer] says why a timer with a name runs alone.
	neverFailed := m.Failures.Attempts == 0 && m.Plan.Claim == nil && m.Replay == nil && !m.isSuspect()
	return m.Plan.Work == result.Handle && neverFailed && !isNamedTimer(m.Message)
}

// awaitsItsPoll reports whether a stored message waits for the other rows of the same poll, so that they
// form a batch. With a codec it does not, because decoding each row may call a key service.
func (m *inflight) awaitsItsPoll() bool {
	return m.Row != nil && m.entry.Shares && m.in.cfg.Codec == nil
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
	in.runTransaction(batch[0].Context, items, results)
	in.journal.CatchUp(batch[0].Context) // removes the crash marks that an outage has left
	for i, m := range batch {
		m.continueAlone(m.Context, results[i])
	}
}

// joinBatch admits a message to a batch, and never waits for another message. If it returns false, the
// message is answered already, or continues alone.
func (m *inflight) joinBatch() bool {
	if err := m.owner.checkBeforeStart(m); err != nil {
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
		if !res.Stops() && m.mayShare() && !m.line.ForbidsBatch() {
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

// runTransaction makes the attempt of one message or of a batch, and sets results[i] for items[i]. Then it
// adapts the size of later batches to the result.
func (in *Inbox) runTransaction(ctx context.Context, items []*attempt.Item, results []result.Result) {
	began := time.Now()
	in.runner.Run(ctx, items, results)
	for i := range results {
		results[i].Began = began
	}
	if in.cfg.MaxBatch == 1 {
		return
	}
	if len(items) > 1 {
		in.reporter.counters.batches.Add(1)
		in.reporter.counters.batched.Add(int64(len(items)))
	}
	undone := slices.IndexFunc(results, func(res result.Result) bool { return res.Kind == result.Undone })
	if undone >= 0 {
		in.reporter.counters.batchesUndone.Add(1)
		in.log().DebugContext(ctx, "batch rolled back: its messages run alone", slog.Int("messages", len(items)), slog.Any("error", results[undone].Err))

		// A member needs a prepare step, or its key waits in a line. That type or key joins no later
		// batch, so smaller batches would not help.
		if cause := results[undone].Err; errors.Is(cause, result.ErrUnprepared) || errors.Is(cause, result.ErrMetLine) {
			return
		}
	}

	t := policy.Transaction{
		Messages: len(items), Began: began, Ended: time.Now(),
		Handlers: items[0].HandlerTime(), Started: items[0].HandlersStarted(), Undone: undone >= 0,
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
