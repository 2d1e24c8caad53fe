package inboxtest

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/schema"
)

const scenarioTimeout = 2 * time.Minute

// Check delivers each message once and records the effect. It then expects the
// same effect from these scenarios:
//
//   - Each message is rolled back and delivered again.
//   - The keys arrive in reverse order.
//   - All keys run concurrently, and each handler waits for the others before COMMIT.
//   - At each statement the connection is cut, and the handler is cancelled. The
//     connection is also cut before and after COMMIT.
//   - Messages of different keys share a transaction. This applies to a [handler.Batch] and a
//     [handler.Queued], unless [Config] sets MaxBatch to 1, and to any handler if it sets a higher one.
//
// With [inbox.Config.Serial], it skips the scenarios with another order, concurrency or a batch,
// and logs that. To find out whether you still need Serial, run the check without it. A successful
// check covers only the given messages.
//
// It reports the first mistake with t.Errorf. The options must include messages
// and an [Effect].
//
// Each scenario runs in a new copy of db, so the rows of db stay unchanged. If h
// caches committed rows, use [CheckNew].
func Check(t testing.TB, db *DB, h handler.Func, options ...Option) {
	t.Helper()
	CheckNew(t, db, func() handler.Func { return h }, options...)
}

// CheckNew is like [Check], but calls newHandler for each copy of the database.
// A cache that is filled in [handler.Cause.AfterCommit] then passes. A cache of
// uncommitted writes still fails, because all attempts of a scenario share one handler.
func CheckNew(t testing.TB, db *DB, newHandler func() handler.Func, options ...Option) {
	t.Helper()
	c := &check{db: db, newHandler: newHandler, logf: t.Logf}
	for _, option := range options {
		option(&c.settings)
	}
	if err := c.run(t.Context()); err != nil {
		t.Errorf("inboxtest: %s", err)
	}
}

// check is one call of [CheckNew].
type check struct {
	settings
	db         *DB
	newHandler func() handler.Func
	logf       func(string, ...any)

	// want and wantCalls are the results of the first scenario. The others must match them.
	want      effect
	wantCalls int

	// setBased reports that a message has reached a [handler.Batch] or a [handler.Queued].
	setBased atomic.Bool
}

// run plays the scenarios one after another, and returns the first mistake of the handler.
func (c *check) run(ctx context.Context) error {
	if c.db == nil || c.newHandler == nil {
		return errors.New("the database or the handler is nil")
	}
	if err := c.validate(); err != nil {
		return err
	}
	// A lane is here a group of messages that must keep their order: they share a key, or a call of [InOrder].
	if err := c.findLanes(); err != nil {
		return err
	}
	switch {
	case c.config.Serial:
		c.logf("inboxtest: order, lost updates and batches are not checked, because Config.Serial is set")
	case len(c.lanes()) == 1:
		c.logf("inboxtest: order and lost updates are not checked: add a message with another key")
	}

	// The checks of one DB take turns, because each points the pool at its own copies. Afterwards the pool
	// connects to the original database again.
	c.db.checking <- struct{}{}
	defer func() {
		c.db.use(c.db.name)
		<-c.db.checking
	}()

	// A DB starts with Semel's tables only in the default schema. The target 0 applies all migrations.
	if c.config.Schema != "" {
		if _, err := schema.Up(ctx, c.db.Pool, c.config.Schema, 0); err != nil {
			return fmt.Errorf("create Semel's tables: %w", err)
		}
	}

	// The order matters. Each scenario that passes rules out one mistake, so a different effect in a later
	// scenario can be attributed to the mistake that this later scenario looks for.
	for _, s := range []struct {
		name string
		play func(*scenario, context.Context) error
		skip bool
	}{
		{"each message once", (*scenario).baseline, false},
		{"rolled back, then delivered again", (*scenario).rolledBack, false},
		{"keys in reverse order", (*scenario).reversed, c.config.Serial},
		{"all keys concurrently", (*scenario).concurrent, c.config.Serial},
		{"connection cut or handler cancelled", (*scenario).interrupted, false},
	} {
		if s.skip {
			continue
		}
		if err := c.inCopy(ctx, s.play); err != nil {
			return fmt.Errorf("%w\n  scenario: %s", err, s.name)
		}
	}

	// This scenario is not in the list, because maxBatch depends on what the others have seen: see setBased.
	if c.config.Serial || c.maxBatch() <= 1 {
		return nil
	}
	if err := c.inCopy(ctx, (*scenario).batched); err != nil {
		return fmt.Errorf("%w\n  scenario: keys in one batch", err)
	}
	return nil
}

// inCopy plays one scenario in a new copy of the database. It returns the scenario's first failure, which
// any goroutine can report by cancelling the context with a cause.
func (c *check) inCopy(ctx context.Context, play func(*scenario, context.Context) error) error {
	ctx, cancel := context.WithTimeoutCause(ctx, scenarioTimeout,
		fmt.Errorf("no result after %s: the handler is blocked, or there are too many messages", scenarioTimeout))
	defer cancel()
	if err := c.db.useCopy(ctx); err != nil {
		return err
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	s, err := newScenario(c, fail)
	if err != nil {
		return err
	}
	if err := play(s, ctx); err != nil {
		fail(err)
	}
	return context.Cause(ctx)
}
