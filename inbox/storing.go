package inbox

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/attempt"
	"github.com/semel-go/semel/inbox/internal/policy"
	"github.com/semel-go/semel/inbox/internal/result"
)

// maxKeyLocks bounds the keys that one transaction locks, because the server's lock table is small.
const maxKeyLocks = 500

// Store accepts a message now, to be handled later by [Inbox.Work] or
// [Inbox.Run], here or in another process. It waits for no other message and no
// worker.
//
// A nil error means that the message is settled and may be acknowledged: Stored,
// or Duplicate, Mismatch or Dead as with [Inbox.Process]. An error means that it
// must come again: ctx ended, the database is away ([ErrOutage]), the inbox is
// full ([ErrFull]), or a start check failed. It is safe for concurrent use.
func (in *Inbox) Store(ctx context.Context, msg *handler.Message) (handler.Outcome, error) {
	if err := in.accept(ctx, "store", msg); err != nil {
		return 0, err
	}
	outcome, err := in.newTask(msg, policy.Store).settle(ctx)
	return outcome, in.wrap("store", msg, err)
}

// StoreTx accepts a message to be handled later, in a transaction of the caller's:
// it is stored if and only if tx commits. It must be READ COMMITTED if the order of
// keys is kept ([Config.Ordering]), and short, since others that store a message of
// the same key wait for its end.
//
// The outcome is that of [Inbox.Store]. A copy whose first claim is uncommitted is
// waited for, as long as tx's lock_timeout allows; no setting of tx is changed.
// After an error tx must be rolled back, if the database has not done so.
//
// StoreTx does not report its dead letters, neither to
// [Config.OnDeadLetter] nor in the log: only the caller knows whether it commits.
func (in *Inbox) StoreTx(ctx context.Context, tx pgx.Tx, msg *handler.Message) (handler.Outcome, error) {
	if err := in.accept(ctx, "store", msg); err != nil {
		return 0, err
	}
	t := in.newTask(msg, policy.Store)
	res := t.identifyChecked(ctx)
	if res.Kind == 0 {
		res = in.runner.RunIn(ctx, tx, &t.Job)
	}
	// After a failed statement only the caller can go on, so there is no probe and no wait.
	for ; res.Err == nil || res.Kind == result.Rejected || res.Kind == result.Alias; res = in.runner.RunIn(ctx, tx, &t.Job) {
		t.warnOfVariant(ctx, res)
		var action policy.Action
		action, t.history = policy.Decide(t.history, res, policy.Situation{Caller: policy.Store, Surrogate: t.Surrogate, Available: policy.Yes}, &in.policy)
		if action.Kind == policy.Acknowledge || action.Kind == policy.GiveBack {
			return action.Outcome, in.wrap("store", msg, action.Err)
		}
	}
	return 0, in.wrap("store", msg, res.Err)
}

// StoreAll does what [Inbox.Store] does with many messages, in their order: an
// import, or a provider that sends lists. It returns an outcome for each. They are
// stored in one transaction, or in several of 500 messages where keys keep their
// order. Messages with a [handler.Message.AliasID] are stored one by one.
//
// After an error nothing is known of them, and all must come again: what was
// stored is a duplicate then.
func (in *Inbox) StoreAll(ctx context.Context, msgs []*handler.Message) ([]handler.Outcome, error) {
	if err := in.accept(ctx, "store", msgs...); err != nil {
		return nil, err
	}
	outcomes := make([]handler.Outcome, len(msgs))
	for done := 0; done < len(msgs); {
		n, err := in.storeNext(ctx, msgs[done:], outcomes[done:])
		if done += n; err != nil {
			return nil, fmt.Errorf("store %d messages for consumer %q: %w", len(msgs), in.consumer, err)
		}
	}
	return outcomes, nil
}

// storeNext stores the first n messages: as many as fit into one transaction, and then
// one by one those that need more than a claim and a row.
func (in *Inbox) storeNext(ctx context.Context, msgs []*handler.Message, outcomes []handler.Outcome) (n int, err error) {
	if in.cfg.Ordering != PerKey {
		msgs = msgs[:min(len(msgs), maxKeyLocks)]
	}
	var jobs []*attempt.Job
	for _, msg := range msgs {
		t := in.newTask(msg, policy.Store)
		if n++; t.identifyChecked(ctx).Kind != 0 || t.HasAliases() {
			break
		}
		jobs = append(jobs, &t.Job)
	}
	if len(jobs) > 0 {
		err = in.storeTogether(ctx, jobs, outcomes)
	}
	for i := 0; i < n && err == nil; i++ {
		if outcomes[i] == 0 {
			outcomes[i], err = in.newTask(msgs[i], policy.Store).settle(ctx)
		} else {
			in.counters.outcomes[outcomes[i]].Add(1)
		}
	}
	return n, err
}

// storeTogether sets no outcome if one message is at fault. Storing them one by one finds it.
func (in *Inbox) storeTogether(ctx context.Context, jobs []*attempt.Job, outcomes []handler.Outcome) error {
	all := in.newTask(jobs[0].Message, policy.Store) // holds the history of the transaction
	all.Identity = jobs[0].Identity
	for {
		committed, res := in.runner.StoreAll(ctx, jobs)
		action := all.decide(ctx, res)
		if action.Kind == policy.Acknowledge || action.Kind == policy.Write || res.Kind == result.Alias {
			copy(outcomes, committed)
			return nil
		}
		if err := all.follow(ctx, action); err != nil {
			return err
		}
	}
}
