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

// Store accepts a message for later handling by [Inbox.Work] or [Inbox.Run], in any
// process. It waits for no other message and no worker. It is safe for concurrent use.
//
// With a nil error the caller may acknowledge the message. The outcome is Stored,
// Duplicate, Mismatch or Dead. After an error the message must be delivered again. The
// causes are the end of ctx, a failed start check, [ErrOutage] and [ErrFull].
func (in *Inbox) Store(ctx context.Context, msg *handler.Message) (handler.Outcome, error) {
	if err := in.accept(ctx, "store", msg); err != nil {
		return 0, err
	}
	outcome, err := in.newTask(msg, policy.Store).settle(ctx)
	return outcome, in.wrap("store", msg, err)
}

// StoreTx is [Inbox.Store] in the caller's transaction: the message is stored only if tx
// commits. With [Strict] or [ViaInbox], tx must be READ COMMITTED. Keep it short,
// because it blocks other writers of the same key.
//
// StoreTx waits for an uncommitted copy as long as the lock_timeout of tx allows. It
// changes no setting of tx. After an error the caller must roll back.
//
// Its dead letters reach neither [Config.OnDeadLetter] nor the log, because only the
// caller knows whether they commit.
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
		var action policy.Action
		action, t.history = policy.Decide(t.history, res, policy.Situation{Caller: policy.Store, Surrogate: t.Surrogate, Available: policy.Yes}, &in.policy)
		if action.Kind == policy.RunAnyway {
			t.runAnyway(ctx, action)
		}
		if action.Kind == policy.Acknowledge || action.Kind == policy.GiveBack {
			return action.Outcome, in.wrap("store", msg, action.Err)
		}
	}
	return 0, in.wrap("store", msg, res.Err)
}

// StoreAll is [Inbox.Store] for many messages, in order, and returns an outcome for
// each. It uses one transaction, or one per 500 messages with [Strict] or [ViaInbox].
// Messages with a [handler.Message.AliasID] are stored one by one.
// So are all with [Config.Shadow].
//
// After an error all must be delivered again. Those already stored are then duplicates.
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

// storeNext stores the first n messages, as many as fit into one transaction. Messages
// that need more than a claim and a row follow one by one.
func (in *Inbox) storeNext(ctx context.Context, msgs []*handler.Message, outcomes []handler.Outcome) (n int, err error) {
	if in.cfg.Ordering != PerKey {
		msgs = msgs[:min(len(msgs), maxKeyLocks)]
	}
	var jobs []*attempt.Job
	for _, msg := range msgs {
		t := in.newTask(msg, policy.Store)
		if n++; t.identifyChecked(ctx).Kind != 0 || t.HasAliases() || in.cfg.Shadow {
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
