//go:build !nobatch

package main

import (
	"context"
	"fmt"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// Only this file uses the batch API, so that -old can build against a library
// without it.

func setMaxBatch(cfg *inbox.Config, n int) error {
	cfg.MaxBatch = n
	return nil
}

func setBasedHandler() handler.Func { return handler.Batch(workOnSet) }

func processBatch(in *inbox.Inbox) batchFunc {
	return func(ctx context.Context, msgs []*handler.Message) error {
		_, err := in.ProcessBatch(ctx, msgs)
		return err
	}
}

// batchDetails describes the batches that the inboxes have run, warm-up included.
func batchDetails(inboxes ...*inbox.Inbox) string {
	var processed, batches, batched, undone float64
	for _, in := range inboxes {
		s := in.Stats()
		processed += float64(s.Processed)
		batches += float64(s.Batches)
		batched += float64(s.Batched)
		undone += float64(s.BatchesUndone)
	}
	if batches == 0 {
		return "no batches"
	}
	return fmt.Sprintf("%.0f%% of messages in batches, mean size %.1f, %.1f%% of batches undone", 100*batched/processed, batched/batches, 100*undone/batches)
}
