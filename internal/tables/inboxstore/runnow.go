package inboxstore

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/tables/stored"
)

// RunNowResult is the result of [Store.RunNow] for one message.
type RunNowResult struct {
	// ID is its id, as it was given.
	ID string

	// Changed reports that the call made the message ready.
	Changed bool

	// State is the message's state after the call, or empty if it is not in the inbox. A
	// parked message needs [Store.Replay] or [Store.Discard].
	State State

	// First is the first message of its key, if State is [StateBehind].
	First *Record

	// DeadLetterID is its dead letter, if it is parked or replayed.
	DeadLetterID int64
}

// RunNow ends the wait of delayed messages for their next attempt, and makes scheduled
// timers due. A message has no ready time while it waits behind others of its key. If those
// are gone and it still has none, RunNow readies it too. The messages keep their places and
// their failed attempts.
//
// It returns a result for each id in order; after an error, the results so far. An id may also be a
// inbox.Timer.Name.
//
// RunNow overrides no breaker. If its breaker still holds a message, the message returns to its backlog.
func (s Store) RunNow(ctx context.Context, q Querier, consumer string, ids ...string) ([]RunNowResult, error) {
	results := make([]RunNowResult, 0, len(ids))
	for _, id := range ids { // one row per statement avoids deadlocks
		r, err := s.runNow(ctx, q, id, searchFor(consumer, id))
		if err == nil && !r.Changed && r.State == "" { // no message has this id, so it may be a timer's name
			r, err = s.runNowByName(ctx, q, consumer, id)
		}
		if err != nil {
			return results, fmt.Errorf("run message %.255q of consumer %q now: %w", msgrow.Printable(id), consumer, err)
		}
		results = append(results, r)
	}
	return results, nil
}

func (s Store) runNowByName(ctx context.Context, q Querier, consumer, name string) (RunNowResult, error) {
	id, err := s.TimerOfName(ctx, q, consumer, name)
	if id == "" {
		return RunNowResult{ID: name}, err
	}
	return s.runNow(ctx, q, name, searchFor(consumer, id))
}

// RunRecordNow is [Store.RunNow] for a record from [Store.List], [Store.Load] or
// [Store.LoadSeq]. It also works for a message without an id. The result's ID is empty.
func (s Store) RunRecordNow(ctx context.Context, q Querier, record *Record) (RunNowResult, error) {
	r, err := s.runNow(ctx, q, "", search{
		consumer: pgtype.Int4{Int32: record.ConsumerID, Valid: true},
		id:       pgtype.UUID{Bytes: record.MessageID, Valid: true},
	})
	if err != nil {
		return r, fmt.Errorf("run message at seq %d now: %w", record.Seq, err)
	}
	return r, nil
}

// runNow readies the stored message or the timer that the search selects, and then reads its state. The
// argument id is only copied into the result.
func (s Store) runNow(ctx context.Context, q Querier, id string, one search) (RunNowResult, error) {
	r := RunNowResult{ID: id}
	changed, err := pgscan.All(ctx, q, pgx.RowTo[int64], s.sql("run_now"), one.consumer, one.id)
	if err == nil && len(changed) == 0 {
		changed, err = pgscan.All(ctx, q, pgx.RowTo[int64], s.sql("run_timer_now"), one.consumer, one.id)
	}
	if err != nil {
		return r, err
	}
	one.limit = 1
	found, err := s.search(ctx, q, one)
	if err != nil {
		return r, err
	}
	r.Changed = len(changed) > 0
	if len(found) == 0 { // a worker may have handled it already
		return r, nil
	}
	r.State, r.DeadLetterID = found[0].State, found[0].DeadLetterID
	if r.State != StateBehind {
		return r, nil
	}
	first := search{
		consumer: pgtype.Int4{Int32: found[0].ConsumerID, Valid: true},
		key:      stored.KeyHash(found[0].Message.Key), before: found[0].Seq, limit: 1,
	}
	found, err = s.search(ctx, q, first)
	if err == nil && len(found) > 0 {
		r.First = &found[0]
	}
	return r, err
}
