package main

import (
	"context"
	"fmt"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// withFigures compares Process at the default level with Process that records nothing. Both
// sides are one consumer, so they insert into the same part of the index.
func (b *bench) withFigures(ctx context.Context) (result, error) {
	db, err := newDatabase(ctx, workers)
	if err != nil {
		return result{}, err
	}
	defer db.drop()
	recording, err := inbox.New(db.pool, "bench", work, inbox.Config{Schema: db.schema, Logger: silent(), Activity: inbox.ActivityFailures})
	if err != nil {
		return result{}, err
	}
	plain, err := inbox.New(db.pool, "bench", work, inbox.Config{Schema: db.schema, Logger: silent(), Activity: inbox.ActivityOff})
	if err != nil {
		return result{}, err
	}
	r, err := b.compareWarm(ctx, ratio(rateFormat), b.flushed("recording", recording), b.flushed("off", plain))
	if err != nil || b.server != nil {
		return r, err
	}
	var handled, unrecorded int64
	if err := db.pool.QueryRow(ctx, `SELECT sum(handled)::bigint, sum(unrecorded)::bigint FROM activity_figures`).Scan(&handled, &unrecorded); err != nil {
		return result{}, fmt.Errorf("read the figures: %w", err)
	}
	if want := recording.Stats().Processed; handled != want || unrecorded != 0 {
		return result{}, fmt.Errorf("the figures count %d of %d messages, and %d rows were dropped", handled, want, unrecorded)
	}
	return r, nil
}

// flushed times a round with its write. Otherwise the other side would pay for that write.
func (b *bench) flushed(name string, in *inbox.Inbox) side {
	return side{name, func(ctx context.Context) (float64, error) {
		before, began := in.Stats().Processed, time.Now()
		_, err := rate(ctx, workers, b.round, fresh, expect(handler.Processed, in.Process))
		if err == nil {
			err = in.FlushActivity(ctx)
		}
		return float64(in.Stats().Processed-before) / time.Since(began).Seconds(), err
	}}
}
