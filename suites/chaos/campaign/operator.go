package campaign

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/suites/chaos/wire"
)

// decideEvery is long enough for messages to queue behind a dead letter.
const decideEvery = 50 * time.Millisecond

// openLetter is a dead letter that awaits a decision.
type openLetter struct {
	ID                       int64
	Message, Type, DecidedBy string
}

// runOperator handles dead letters until ctx ends. It fixes and replays broken
// messages. It replays other poison once, and discards it when it fails again.
func (s store) runOperator(ctx context.Context) error {
	poll := time.NewTicker(decideEvery)
	defer poll.Stop()
	for {
		select {
		case <-poll.C:
		case <-ctx.Done():
			return nil
		}
		var letters []openLetter
		err := collect(ctx, s.pool, s.sql("open_letters"), &letters)
		for i := 0; i < len(letters) && err == nil; i++ {
			err = s.decide(ctx, letters[i])
		}
		if err != nil && ctx.Err() == nil {
			return fmt.Errorf("decide about the dead letters of schema %q: %w", s.name, err)
		}
	}
}

func (s store) decide(ctx context.Context, letter openLetter) error {
	decisions, do := inboxstore.New(s.name), inboxstore.Store.Replay
	switch {
	case letter.Type == wire.Broken:
		if _, err := s.pool.Exec(ctx, s.sql("fix"), letter.Message); err != nil {
			return err
		}
	case letter.DecidedBy != "":
		do = inboxstore.Store.Discard
	}
	for range 1 + rand.IntN(2) { // simulates a double click
		if err := do(decisions, ctx, s.pool, letter.ID, "ann"); err != nil {
			return ignoreConflict(err)
		}
	}
	return nil
}

// ignoreConflict ignores two expected errors: the letter is already decided, or
// its message is being handled.
func ignoreConflict(err error) error {
	if errors.Is(err, inbox.ErrNoDeadLetter) || sqlstate.Is(err, sqlstate.LockTimeout) {
		return nil
	}
	return err
}
