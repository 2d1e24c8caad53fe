package main

import (
	"context"

	"github.com/semel-go/semel/bench/handwritten"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// strict is like inline, with Strict ordering and an empty inbox. It measures
// the check for earlier messages of the key.
func (b *bench) strict(ctx context.Context) (result, error) {
	db, err := newDatabase(ctx, workers)
	if err != nil {
		return result{}, err
	}
	defer db.drop()
	in, err := inbox.New(db.pool, "bench", work, inbox.Config{Schema: db.schema, Logger: silent(), Ordering: inbox.Strict})
	if err != nil {
		return result{}, err
	}
	baseline := &handwritten.Consumer{Pool: db.pool, ID: consumerID, Work: work}
	return b.sameNewMessages(ctx, workers, expect(handler.Processed, in.Process), expectNew(baseline))
}
