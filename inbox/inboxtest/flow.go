package inboxtest

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

const (
	// maxRounds bounds a chain of jobs, each of which the one before has set.
	maxRounds = 100

	// maxRetries is how often [Drain] runs a message again that has failed.
	maxRetries = 5
)

// Deliver passes one message to a consumer, as its source or a webhook would, and returns the
// outcome. The message runs in a real inbox, including any [handler.Prepared] steps, and changes
// the rows of db. The consumer's source is not started, but it still determines the default
// ordering.
//
// value is converted to a message as described for [Messages]. A message without an id receives a
// new one, so set the id to test a duplicate. The message is attempted once. If that attempt fails,
// the outcome is [handler.Stored] or [handler.Dead], and the error appears in the test's log.
// [Drain] runs a stored message again.
//
// The test fails with t.Fatalf if the consumer is invalid, or if the message gets no outcome.
func Deliver[T any](t testing.TB, db *DB, consumer semel.Consumer, value T) handler.Outcome {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), scenarioTimeout)
	defer cancel()
	outcome, err := deliver(ctx, t, db, consumer, value)
	if err != nil {
		t.Fatalf("inboxtest: deliver a message to consumer %q: %s", consumer.Name, err)
	}
	return outcome
}

func deliver[T any](ctx context.Context, t testing.TB, db *DB, consumer semel.Consumer, value T) (handler.Outcome, error) {
	msg, err := messageOf(value)
	if err != nil {
		return 0, err
	}
	msg.ID = cmp.Or(msg.ID, "inboxtest-"+rand.Text())
	if consumer.Config.Ordering == inbox.ViaInbox { // it would only store the message; Strict keeps the same order
		consumer.Config.Ordering = inbox.Strict
	}
	c, err := newTested(t, db, consumer)
	if err != nil {
		return 0, err
	}
	return c.inbox.Process(ctx, msg)
}

// Drain runs the consumers' stored messages and the jobs and timers that are due, including any due
// jobs that they add in turn. It returns when none of them can run any more. Drain changes the rows
// of db. No relay is running, so events remain unpublished, and you can read them in the view
// semel.events.
//
// A message that is waiting for a retry runs after all other messages, without its backoff delay.
// Drain does not run timers that are not yet due (see [Advance]), dead letters, or the messages
// that a dead letter blocks. The view semel.dead lists the dead letters.
//
// The test fails with t.Fatalf if a message still fails after 5 retries, or if jobs keep adding
// further jobs for 100 rounds, as happens with a job that always adds itself again.
func Drain(t testing.TB, db *DB, consumers ...semel.Consumer) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), scenarioTimeout)
	defer cancel()
	if err := drain(ctx, t, db, consumers); err != nil {
		t.Fatalf("inboxtest: drain: %s", err)
	}
}

func drain(ctx context.Context, t testing.TB, db *DB, consumers []semel.Consumer) error {
	if len(consumers) == 0 {
		return errors.New("no consumer is given")
	}
	all := make([]*tested, len(consumers))
	for i, consumer := range consumers {
		var err error
		if all[i], err = newTested(t, db, consumer); err != nil {
			return err
		}
	}
	for round := 0; ; round++ {
		last, err := eachOf(ctx, all, (*tested).runDue)
		if err == nil && last == nil {
			last, err = eachOf(ctx, all, (*tested).retryFailed)
		}
		switch {
		case err != nil, last == nil:
			return err
		case round == maxRounds:
			return fmt.Errorf("jobs are still setting jobs after %d rounds; the last was %s. If it must repeat for ever, give it a time, and call Fire",
				maxRounds, nameOf(last))
		}
	}
}

// eachOf calls step for one consumer after the other, and returns the last message that a step has found.
func eachOf(ctx context.Context, all []*tested, step func(*tested, context.Context) (*inboxstore.Record, error)) (last *inboxstore.Record, _ error) {
	for _, c := range all {
		found, err := step(c, ctx)
		if err != nil {
			return nil, err
		}
		last = cmp.Or(found, last)
	}
	return last, nil
}

// tested is a consumer with the inbox that its service would give it.
type tested struct {
	db      *DB
	inbox   *inbox.Inbox
	store   inboxstore.Store
	retries map[dedup.ID]int
}

func newTested(t testing.TB, db *DB, consumer semel.Consumer) (*tested, error) {
	if db == nil {
		return nil, errors.New("the database is nil")
	}
	cfg := &consumer.Config
	cfg.QuickAttempts = 1 // the test decides when a message runs again
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn})))
	service, err := semel.New(db.Pool, semel.Config{Consumers: []semel.Consumer{consumer}, Logger: cfg.Logger})
	if err != nil {
		return nil, err
	}
	return &tested{db: db, inbox: service.Inbox(consumer.Name), store: inboxstore.New(cfg.Schema), retries: map[dedup.ID]int{}}, nil
}

// waiting returns the consumer's stored messages and due timers.
func (c *tested) waiting(ctx context.Context) ([]inboxstore.Record, error) {
	records, err := c.store.List(ctx, c.db.Pool, inboxstore.Filter{Consumer: c.inbox.Consumer(), Limit: math.MaxInt32})
	return slices.DeleteFunc(records, func(r inboxstore.Record) bool { return r.State == inboxstore.StateScheduled }), err
}

// runDue runs the inbox until none of its present messages can run. It returns one that could, or nil. A new worker
// looks for timers at once, whereas a running one would notice each further job only after a second.
func (c *tested) runDue(ctx context.Context) (*inboxstore.Record, error) {
	present, err := c.waiting(ctx)
	first := slices.IndexFunc(present, canRun)
	if err != nil || first < 0 {
		return nil, err
	}
	isPresent := map[dedup.ID]bool{}
	for i := range present {
		isPresent[present[i].MessageID] = true
	}
	awaited := &present[first]
	group, running := errgroup.WithContext(ctx)
	working, stop := context.WithCancel(running)
	group.Go(func() error { return c.inbox.Work(working) })
	group.Go(func() error {
		defer stop()
		return poll(running, func() (bool, error) {
			left, err := c.waiting(running)
			i := slices.IndexFunc(left, func(r inboxstore.Record) bool { return isPresent[r.MessageID] && canRun(r) })
			if i >= 0 {
				awaited = &left[i]
			}
			return i < 0, err
		})
	})
	err = group.Wait()
	if ctx.Err() != nil {
		return nil, fmt.Errorf("%s has not ended after %s: its handler is blocked, or its provider is unavailable", nameOf(awaited), scenarioTimeout)
	}
	return awaited, err
}

// canRun reports whether a message runs without a retry's delay. One in a backlog runs when its provider allows.
func canRun(r inboxstore.Record) bool {
	isInBacklog := r.State == inboxstore.StateDelayed && !r.WaitsSince.IsZero()
	return r.State == inboxstore.StateReady || r.State == inboxstore.StateTaken || isInBacklog
}

// retryFailed makes the messages due that wait for a retry. It returns one of them, or nil.
func (c *tested) retryFailed(ctx context.Context) (last *inboxstore.Record, _ error) {
	records, err := c.waiting(ctx)
	if err != nil {
		return nil, err
	}
	for i := range records {
		r := &records[i]
		if r.State != inboxstore.StateDelayed && !canRun(*r) { // a short delay may just have ended
			continue
		}
		if c.retries[r.MessageID] == maxRetries {
			return nil, fmt.Errorf("%s still fails after %d retries: %q", nameOf(r), maxRetries, r.Errors)
		}
		c.retries[r.MessageID]++
		if _, err := c.store.RunRecordNow(ctx, c.db.Pool, r); err != nil {
			return nil, err
		}
		last = r
	}
	return last, nil
}

func nameOf(r *inboxstore.Record) string {
	return fmt.Sprintf("message %q of consumer %q, with the type %q", r.Message.ID, r.Consumer, r.Message.Type)
}
