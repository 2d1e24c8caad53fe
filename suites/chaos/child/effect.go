package main

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/suites/chaos/wire"
)

// Errors of the failing message types in package wire.
var (
	errDoomed = errors.New("this message fails every time")
	errFlaky  = errors.New("this message fails randomly")
	errBroken = errors.New("this message is not fixed yet")
)

// lateDelay is the retry delay of [wire.Late] messages, unless the campaign
// makes them due.
const lateDelay = time.Hour

// retryOf gives [wire.Doomed] messages one attempt from the inbox.
func retryOf(err error) inbox.Retry {
	if errors.Is(err, errDoomed) {
		return inbox.Retry{Attempts: 3}
	}
	return inbox.Retry{}
}

// work returns a handler whose effect can be counted in two ways: as a row and
// as a sum. There is no unique key on the message, so duplicates stay visible.
func work(t *trap) handler.Func {
	return handler.JSON(func(ctx context.Context, tx pgx.Tx, e wire.Effect, msg *handler.Message) error {
		const row = `INSERT INTO effects (message, key, n) VALUES ($1, $2, $3)`
		if _, err := tx.Exec(ctx, row, msg.ID, string(msg.Key), e.N); err != nil {
			return err
		}
		const sum = `UPDATE balances SET balance = balance + $2 WHERE key = $1`
		if _, err := tx.Exec(ctx, sum, string(msg.Key), e.Amount); err != nil {
			return err
		}
		switch msg.Type { // fail after writing, to test the rollback
		case wire.Doomed:
			return errDoomed
		case wire.Flaky:
			if rand.IntN(4) > 0 {
				return errFlaky
			}
		case wire.Broken, wire.Late:
			return broken(ctx, tx, msg, t)
		}
		return nil
	})
}

// broken fails until the message is marked as fixed.
func broken(ctx context.Context, tx pgx.Tx, msg *handler.Message, t *trap) error {
	var fixed bool
	if err := tx.QueryRow(ctx, `SELECT EXISTS (SELECT FROM mended WHERE message = $1)`, msg.ID).Scan(&fixed); err != nil {
		return err
	}
	switch {
	case msg.Type == wire.Late && !fixed:
		return handler.RetryAfter(lateDelay, errBroken)
	case !fixed:
		return handler.Permanent(errBroken)
	case msg.Type == wire.Broken:
		t.enter(wire.MidReplay, wire.CopyOf(msg))
	}
	return nil
}
