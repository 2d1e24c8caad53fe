package inboxtest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/provider/twopass"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/schema"
)

const consumer = "inboxtest"

// scenario runs the handler behind a real inbox, in one copy of the database. [check.inCopy] creates one for
// each scenario of [Check]. This file has the steps that the scenarios share. The scenarios themselves are
// further methods, such as [scenario.rolledBack], [scenario.concurrent] and [scenario.batched].
type scenario struct {
	*check
	handler handler.Func
	inbox   *inbox.Inbox
	fail    context.CancelCauseFunc // fail ends the scenario. Only the first cause is reported.

	// cleanups holds the SQL that the handler still sends after a failure, as from a defer. The handler may
	// ignore the errors of those statements.
	cleanups cleanups

	mu      sync.Mutex // guards letters
	letters []dlq.Letter
}

// hooks run around the handler, in its transaction. Both are optional. after gets the handler's error, and
// its result replaces that error. deliver passes the hooks to handle in the context, under hooksKey.
type hooks struct {
	before func(*attempt)
	after  func(context.Context, *attempt, error) error
}

type hooksKey struct{}

func newScenario(c *check, fail context.CancelCauseFunc) (*scenario, error) {
	s := &scenario{check: c, handler: c.newHandler(), fail: fail}
	if s.handler == nil {
		return nil, errors.New("the handler is nil")
	}
	return s, s.open(workersOf(c.config), 1, s.handle)
}

func workersOf(cfg inbox.Config) int {
	if cfg.Serial {
		return 1
	}
	return workers
}

// open creates the scenario's inbox from the user's configuration, with short delays between retries.
func (s *scenario) open(workers, maxBatch int, h handler.Func) (err error) {
	cfg := s.config
	cfg.Workers, cfg.MaxBatch, cfg.WorkAhead = workers, maxBatch, 0
	cfg.QuickAttempts, cfg.QuickDelay, cfg.QuickMaxDelay = 0, time.Millisecond, time.Millisecond // 0 selects the default
	// A message may fail until each of the others is handled, so the attempts grow with their number.
	cfg.Retry = inbox.Retry{Attempts: 10 + 2*len(s.messages), Delay: 5 * time.Millisecond, MaxDelay: 200 * time.Millisecond}
	cfg.RetryOf, cfg.OnDeadLetter = nil, s.recordLetter
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))

	// ViaInbox would store each message and handle it later, without the hooks that deliver passes in the
	// context. Strict keeps the same order, and runs the handler during the delivery.
	if cfg.Ordering == inbox.ViaInbox {
		cfg.Ordering = inbox.Strict
	}
	s.inbox, err = inbox.New(s.db.Pool, consumer, h, cfg)
	return err
}

// handle is the handler of the scenario's inbox. It runs the user's handler between the hooks, as an
// [attempt] that follows its statements.
func (s *scenario) handle(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	a := &attempt{conn: tx.Conn(), cancel: cancel, fail: s.fail, cleanups: &s.cleanups}
	h, _ := ctx.Value(hooksKey{}).(hooks)
	if h.before != nil {
		h.before(a)
	}
	err := a.run(ctx, func(ctx context.Context) error {
		return withShortDelay(s.handler(ctx, watchedTx{Tx: tx, setBased: &s.setBased}, msg))
	})
	// A [handler.Prepared] runs twice. Its first pass only asks the inbox to run the prepare function, and
	// never commits. So the hook waits for the second pass, unless the scenario has already injected a
	// fault into the first.
	awaitsSecondPass := twopass.Asked(ctx) && !a.injected
	if h.after != nil && !awaitsSecondPass {
		return h.after(ctx, a, err)
	}
	return err
}

// withShortDelay shortens the delay that err asks for, if any.
func withShortDelay(err error) error {
	if _, delayed := handler.RetryDelay(err); delayed {
		return handler.RetryAfter(100*time.Millisecond, err)
	}
	return err
}

func (s *scenario) recordLetter(ctx context.Context, letter *dlq.Letter) {
	s.mu.Lock()
	s.letters = append(s.letters, *letter)
	s.mu.Unlock()
	if s.config.OnDeadLetter != nil {
		s.config.OnDeadLetter(ctx, letter)
	}
}

func (s *scenario) deadLetters() []dlq.Letter {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.letters)
}

// deliver settles the messages one after another. Like a source, it redelivers after an outage.
func (s *scenario) deliver(ctx context.Context, h hooks, messages ...*handler.Message) error {
	ctx = context.WithValue(ctx, hooksKey{}, h)
	for _, msg := range messages {
		err := poll(ctx, func() (bool, error) {
			_, err := s.inbox.Process(ctx, msg)
			if errors.Is(err, inbox.ErrOutage) {
				return false, nil
			}
			return true, err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// abort runs the handler once, and injects f at the statement with that index. It then cancels the
// delivery, so that the inbox rolls back and counts no attempt. injected is false if the handler sent too
// few statements, or if f is noFault. It is also false if the handler returns a permanent error after the
// fault. abort then cancels nothing, and the message becomes a dead letter.
func (s *scenario) abort(ctx context.Context, msg *handler.Message, f fault, statement int) (injected bool, err error) {
	errInjected, errCompleted := errors.New("fault injected"), errors.New("handler completed")
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	err = s.deliver(ctx, hooks{
		before: func(a *attempt) { a.fault, a.faultAt = f, statement },
		after: func(_ context.Context, a *attempt, err error) error {
			switch {
			case !a.injected:
				stop(errCompleted)
			case handler.IsPermanent(err):
				return err // the message becomes a dead letter, as in production
			default:
				stop(errInjected)
			}
			return context.Canceled
		},
	}, msg)
	cause := context.Cause(ctx)
	injected = errors.Is(cause, errInjected)
	if injected || errors.Is(cause, errCompleted) {
		return injected, nil
	}
	return false, err
}

// finish handles the messages that were stored for a retry, and returns the effect.
func (s *scenario) finish(ctx context.Context) (effect, error) {
	store := inboxstore.New(cmp.Or(s.config.Schema, schema.Default))
	group, running := errgroup.WithContext(ctx)
	working, stop := context.WithCancel(running)
	startWorker := sync.OnceFunc(func() { group.Go(func() error { return s.inbox.Work(working) }) })
	group.Go(func() error {
		defer stop()
		return poll(running, func() (bool, error) {
			status, err := store.Status(running, s.db.Pool)
			if err != nil {
				return false, err
			}
			for _, c := range status.Consumers {
				if c.Consumer == consumer && c.Ready+c.Delayed+c.Taken > 0 {
					startWorker()
					return false, nil
				}
			}
			return true, nil
		})
	})
	if err := group.Wait(); err != nil {
		return nil, fmt.Errorf("retry stored messages: %w", err)
	}
	return s.readEffect(ctx)
}

// poll calls done until it returns true or an error, or until ctx ends.
func poll(ctx context.Context, done func() (bool, error)) error {
	for {
		if ok, err := done(); ok || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(5 * time.Millisecond):
		}
	}
}
