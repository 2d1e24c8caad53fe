package inboxtest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

// Fire makes h handle one of the consumer's timers immediately, and returns after the commit. id is
// the timer's id or its name. Fire changes the rows of db. While Fire is running, h also receives
// any of the consumer's other messages that are ready.
//
// The test fails with t.Fatalf if there is no such timer, for example because it was cancelled. It
// also fails if the first attempt fails, or if a failed message blocks the timer's key. The only
// option that applies is [Config], and its retry settings are ignored. If the test runs a worker of
// its own, move the timer to the present with [inbox.Timers.Set] instead.
func Fire(t testing.TB, db *DB, consumer, id string, h handler.Func, options ...Option) {
	t.Helper()
	var s settings
	for _, option := range options {
		option(&s)
	}
	ctx, cancel := context.WithTimeout(t.Context(), scenarioTimeout)
	defer cancel()
	if err := fire(ctx, db, consumer, id, h, s.config); err != nil {
		t.Fatalf("inboxtest: fire timer %q of consumer %q: %s", id, consumer, err)
	}
}

// fire makes the timer due, and runs an inbox until the timer is handled or has become a dead letter.
func fire(ctx context.Context, db *DB, consumer, id string, h handler.Func, cfg inbox.Config) error {
	if db == nil {
		return errors.New("the database is nil")
	}

	// With a single attempt, a failure becomes a dead letter at once. The last step looks for that letter.
	cfg.QuickAttempts, cfg.Retry, cfg.RetryOf = 1, inbox.Retry{Attempts: 1}, nil
	cfg.Workers, cfg.WorkAhead, cfg.Logger = workersOf(cfg), 0, cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	in, err := inbox.New(db.Pool, consumer, h, cfg)
	if err != nil {
		return err
	}

	store := inboxstore.New(cfg.Schema)
	timer, err := store.Load(ctx, db.Pool, consumer, id)
	if errors.Is(err, inboxstore.ErrNotFound) {
		return errors.New("there is no such timer: it was not set, or was cancelled or handled")
	}
	if err != nil {
		return err
	}
	id = timer.Message.ID // id may have been a name, which the handler may give to a further timer
	if _, err := store.RunRecordNow(ctx, db.Pool, &timer.Record); err != nil {
		return err
	}

	// One goroutine runs the inbox. The other stops it once the timer has left the inbox table, or is parked
	// there as the placeholder of its dead letter. If Load finds a message with another MessageID, the timer
	// has left too.
	group, running := errgroup.WithContext(ctx)
	working, stop := context.WithCancel(running)
	group.Go(func() error { return in.Work(working) })
	group.Go(func() error {
		defer stop()
		return poll(running, func() (bool, error) {
			waiting, err := store.Load(running, db.Pool, consumer, id)
			switch {
			case errors.Is(err, inboxstore.ErrNotFound):
				return true, nil
			case err != nil:
				return false, err
			case waiting.MessageID != timer.MessageID, waiting.State == inboxstore.StateParked:
				return true, nil
			}
			return false, obstacleOf(waiting)
		})
	})
	if err := group.Wait(); err != nil {
		return err
	}

	letters, err := dlq.NewStore(cfg.Schema).List(ctx, db.Pool, dlq.Filter{Consumer: consumer, State: dlq.Open})
	for i := range letters {
		if letters[i].Message.ID == id {
			return fmt.Errorf("its handler failed: %q", letters[i].Errors)
		}
	}
	return err
}

// obstacleOf returns an error if a waiting timer will not run soon: either a failed earlier message blocks
// its key, or the inbox has postponed the timer itself.
func obstacleOf(timer *inboxstore.Whole) error {
	if timer.State == inboxstore.StateBehind && len(timer.Before) > 0 {
		if first := timer.Before[0]; first.State == inboxstore.StateParked || first.State == inboxstore.StateDelayed {
			return fmt.Errorf("it is waiting behind message %q of its key, which is %s", first.Message.ID, first.State)
		}
	}
	if len(timer.Errors) > 0 { // such as a type without a route, which uses no attempt
		return fmt.Errorf("it was postponed: %s", timer.Errors[0])
	}
	return nil
}
