package inbox

import (
	"context"

	"github.com/semel-go/semel/handler"
)

// storeOnce lets one copy of a message at a time use the database, so that many
// concurrent copies cannot occupy the pool.
func (in *Inbox) storeOnce(ctx context.Context, t *task) (outcome handler.Outcome, err error) {
	for leader, done := in.storing.join(t); leader != nil; leader, done = in.storing.join(t) {
		select {
		case <-done:
		case <-ctx.Done():
			return 0, context.Cause(ctx)
		}
		recorded := leader.outcome == handler.Stored || leader.outcome == handler.Duplicate
		if recorded && !t.identity.surrogate && leader.identity == t.identity {
			return handler.Duplicate, nil
		}
	}
	defer func() { in.storing.leave(t, outcome) }()
	return in.storeUntilSettled(ctx, t)
}

// firstStoreStep reads the message's record before it claims, because a claim waits
// for a worker that handles the message. storeAtOnce has that check in its statement.
func (in *Inbox) firstStoreStep(ctx context.Context, t *task) verdict {
	if t.buried == nil && (in.ordered(t) || t.alias.used()) {
		if v := in.inOtherHandsAlready(ctx, t); v.kind != elsewhere {
			return v
		}
	}
	return in.step(ctx, t)
}
