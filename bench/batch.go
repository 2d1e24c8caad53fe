package main

import (
	"context"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

const (
	// maxBatch is the batch size for handlers of single messages.
	maxBatch = 10

	// offered is the number of messages in progress: one running and one waiting
	// batch per worker.
	offered = 2 * workers * maxBatch

	// hotAccounts is the number of rows that the inboxes of batch.hot_1000 share.
	hotAccounts = 1000
)

// batchInbox returns an inbox with n workers and batches of up to size messages.
func (db *database) batchInbox(h handler.Func, n, size int) (*inbox.Inbox, error) {
	cfg := inbox.Config{Schema: db.schema, Workers: n, MaxBatch: size, Logger: silent()}
	return inbox.New(db.pool, "bench", h, cfg)
}

// batchAgainstInline compares batches with single messages in one inbox.
func (b *bench) batchAgainstInline(ctx context.Context) (result, error) {
	return b.againstSingle(ctx, 1, fresh, work)
}

// batchHot is like batchAgainstInline, but several inboxes compete for few rows.
func (b *bench) batchHot(ctx context.Context) (result, error) {
	hot := func(int) func() *handler.Message {
		return func() *handler.Message { return messageFor(rand.IntN(hotAccounts) + 1) }
	}
	return b.againstSingle(ctx, instances, hot, work)
}

// batchHotUnkeyed is like batchHot, but the updated row is unrelated to the key.
// Batches therefore lock rows in any order and can deadlock.
func (b *bench) batchHotUnkeyed(ctx context.Context) (result, error) {
	return b.againstSingle(ctx, instances, fresh, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		_, err := tx.Exec(ctx, updateAccount, int(crc32.ChecksumIEEE([]byte(msg.ID))%hotAccounts)+1)
		return err
	})
}

// againstSingle compares maxBatch with a MaxBatch of 1 under the same load. Each
// side divides the workers among n inboxes, which schedule independently.
func (b *bench) againstSingle(ctx context.Context, n int, next func(int) func() *handler.Message, h handler.Func) (result, error) {
	db, err := newDatabase(ctx, workers)
	if err != nil {
		return result{}, err
	}
	defer db.drop()
	batched, single := make([]*inbox.Inbox, n), make([]*inbox.Inbox, n)
	for i := range n {
		batched[i], err = db.batchInbox(h, workers/n, maxBatch)
		if err != nil {
			return result{}, err
		}
		single[i], err = db.batchInbox(h, workers/n, 1)
		if err != nil {
			return result{}, err
		}
	}
	loaded := func(name string, inboxes []*inbox.Inbox) side {
		handle := db.counting(leastLoaded(inboxes))
		return db.checked(side{name, func(ctx context.Context) (float64, error) { return rate(ctx, offered, b.round, next, handle) }})
	}
	r, err := b.compareWarm(ctx, ratio(rateFormat), loaded("batched", batched), loaded("single", single))
	r.details = append(r.details, fmt.Sprintf("MaxBatch %d, %d x %d workers, %d callers", maxBatch, n, workers/n, offered), batchDetails(batched...))
	return r, err
}

// leastLoaded passes each message to the inbox with the fewest calls in progress.
// With a fixed rotation, all callers would queue at the slowest inbox.
func leastLoaded(inboxes []*inbox.Inbox) handleFunc {
	calls := make([]atomic.Int64, len(inboxes))
	return expect(handler.Processed, func(ctx context.Context, msg *handler.Message) (handler.Outcome, error) {
		best := 0
		for i := range calls {
			if calls[i].Load() < calls[best].Load() {
				best = i
			}
		}
		calls[best].Add(1)
		defer calls[best].Add(-1)
		return inboxes[best].Process(ctx, msg)
	})
}

// batchLatency compares the p99 of Process with and without batches. Messages
// arrive at half the highest rate of single messages.
func (b *bench) batchLatency(ctx context.Context) (result, error) {
	db, err := newDatabase(ctx, workers)
	if err != nil {
		return result{}, err
	}
	defer db.drop()
	batched, err := db.batchInbox(work, workers, maxBatch)
	if err != nil {
		return result{}, err
	}
	single, err := db.batchInbox(work, workers, 1)
	if err != nil {
		return result{}, err
	}
	var highest float64
	for _, in := range []*inbox.Inbox{batched, single} { // the first round is the warm-up
		if highest, err = rate(ctx, workers, b.round, fresh, db.counting(expect(handler.Processed, in.Process))); err != nil {
			return result{}, fmt.Errorf("measure the full load: %w", err)
		}
	}
	interval := time.Duration(float64(2*time.Second) / highest)
	halfLoaded := func(name string, in *inbox.Inbox) side {
		return db.checked(side{name, func(ctx context.Context) (float64, error) {
			var times stopwatch
			if err := paced(ctx, b.round, interval, times.timing(db.counting(expect(handler.Processed, in.Process)))); err != nil {
				return 0, err
			}
			return times.p99()
		}})
	}
	r, err := b.compare(ctx, ratio("%.2f ms"), halfLoaded("batched", batched), halfLoaded("single", single))
	r.details = append(r.details, fmt.Sprintf("p99 at %.0f/s, MaxBatch %d, %d workers", highest/2, maxBatch, workers), batchDetails(batched))
	return r, err
}

// messageFor returns a new message whose key is the given account.
func messageFor(account int) *handler.Message {
	msg := newMessage()
	msg.Key = strconv.AppendInt(msg.Key[:0], int64(account), 10)
	return msg
}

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
