package inboxtest

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// setBasedBatch is the MaxBatch for a set-based handler whose configuration has none. In this package, a
// set-based handler is a [handler.Batch] or a [handler.Queued]. Both are written for shared transactions.
const setBasedBatch = 100

// watchedTx notices a [handler.Batch] or a [handler.Queued] behind any routes and middleware.
type watchedTx struct {
	pgx.Tx
	setBased *atomic.Bool
}

// Collect is the method with which those two handlers ask their transaction to add a message to a batch.
// It returns false, which means "no batch", so they handle their message at once.
func (tx watchedTx) Collect(*func(context.Context, pgx.Tx, []*handler.Message, []*handler.Cause) error, *handler.Message, *handler.Cause) bool {
	tx.setBased.Store(true)
	return false
}

// maxBatch returns the size of the batches in which the handler must work. Without a MaxBatch, an ordinary
// handler gets 0 and is not checked in batches. It may rely on a transaction of its own, for example
// with SET LOCAL.
func (c *check) maxBatch() int {
	if c.config.MaxBatch == 0 && c.setBased.Load() {
		return setBasedBatch
	}
	return c.config.MaxBatch
}

// batched delivers the first messages of all keys together, then the second ones, and so on.
func (s *scenario) batched(ctx context.Context) error {
	// This inbox has one worker, and calls the user's handler without the usual wrapper [scenario.handle]. That
	// wrapper calls tx.Conn, to watch the handler's statements. The inbox would take it for middleware that uses
	// the transaction, and behind such middleware a set-based handler gets its messages one by one.
	err := s.open(1, s.maxBatch(), func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		return withShortDelay(s.handler(ctx, tx, msg))
	})
	if err != nil {
		return err
	}
	for _, round := range s.rounds() {
		err := poll(ctx, func() (bool, error) {
			_, err := s.inbox.ProcessBatch(ctx, round)
			if errors.Is(err, inbox.ErrOutage) { // deliver again, as a source would
				return false, nil
			}
			return true, err
		})
		if err != nil {
			return err
		}
	}
	if stats := s.inbox.Stats(); stats.Batches == stats.BatchesUndone {
		s.logf("inboxtest: batches are not checked: none was committed, so each message ran alone")
	}
	return s.verify(ctx, errWrongInBatch)
}

// rounds returns the first message of each lane, then the second of each, and so on. A lane is a group of
// messages that must keep their order.
func (s *settings) rounds() (rounds [][]*handler.Message) {
	for _, lane := range s.lanes() {
		for i, msg := range lane {
			if i == len(rounds) {
				rounds = append(rounds, nil)
			}
			rounds[i] = append(rounds[i], msg)
		}
	}
	return rounds
}
