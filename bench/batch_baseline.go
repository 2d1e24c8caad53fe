package main

import (
	"context"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/bench/handwritten"
	"github.com/semel-go/semel/handler"
)

// The batch size and the number of workers of the set-based and the queued handler.
const setSize, setWorkers = 100, 4

// batchFunc handles several messages completely.
type batchFunc func(context.Context, []*handler.Message) error

// batchAgainstBaseline compares batches that run one UPDATE per message.
func (b *bench) batchAgainstBaseline(ctx context.Context) (result, error) {
	return b.againstBatchConsumer(ctx, workers, maxBatch, work, workOnEach)
}

// setAgainstBaseline compares batches that run one UPDATE for all messages.
func (b *bench) setAgainstBaseline(ctx context.Context) (result, error) {
	return b.againstBatchConsumer(ctx, setWorkers, setSize, handler.Batch(workOnSet), workOnSet)
}

// againstBatchConsumer compares ProcessBatch with handwritten batches of the same
// size. Both sides run n transactions at a time.
func (b *bench) againstBatchConsumer(ctx context.Context, n, size int, h handler.Func, baselineWork func(context.Context, pgx.Tx, []*handler.Message) error) (result, error) {
	db, err := newDatabase(ctx, n)
	if err != nil {
		return result{}, err
	}
	defer db.drop()
	in, err := db.batchInbox(h, n, size)
	if err != nil {
		return result{}, err
	}
	baseline := &handwritten.BatchConsumer{Pool: db.pool, ID: consumerID, Work: baselineWork}
	loaded := func(name string, callers int, handle batchFunc) side {
		return db.checked(side{name, func(ctx context.Context) (float64, error) { return db.batchRate(ctx, callers, size, b.round, handle) }})
	}
	r, err := b.compareWarm(ctx, ratio(rateFormat), loaded("semel", 2*n, processBatch(in)), loaded("handwritten", n, baseline.Handle))
	r.details = append(r.details, fmt.Sprintf("%d per transaction, %d workers", size, n), batchDetails(in))
	return r, err
}

// batchRate runs n callers for d and returns the messages handled per second.
// Each caller cycles through its own accounts. Shared accounts would slow only
// the baseline, because Semel's schedule keeps equal keys apart.
func (db *database) batchRate(ctx context.Context, n, size int, d time.Duration, handle batchFunc) (float64, error) {
	group, ctx := errgroup.WithContext(ctx)
	shuffled := rand.Perm(accounts)
	before, began := db.expected.Load(), time.Now()
	for caller := range n {
		own := shuffled[caller*accounts/n : (caller+1)*accounts/n]
		group.Go(func() error {
			for sent := 0; time.Since(began) < d; sent += size {
				msgs := make([]*handler.Message, size)
				for i := range msgs {
					msgs[i] = messageFor(own[(sent+i)%len(own)] + 1)
				}
				if err := handle(ctx, msgs); err != nil {
					return err
				}
				db.expected.Add(int64(size))
			}
			return nil
		})
	}
	err := group.Wait()
	return float64(db.expected.Load()-before) / time.Since(began).Seconds(), err
}

// handleInBatches handles msgs in batches of size and returns the messages per
// second. It partitions them by key, so that no worker waits for another's rows.
func handleInBatches(ctx context.Context, size int, msgs []*handler.Message, handle batchFunc) (float64, error) {
	var byWorker [workers][]*handler.Message
	for _, msg := range msgs {
		i := crc32.ChecksumIEEE(msg.Key) % workers
		byWorker[i] = append(byWorker[i], msg)
	}
	return timed(len(msgs), func() error {
		group, ctx := errgroup.WithContext(ctx)
		for _, own := range byWorker {
			group.Go(func() error {
				for chunk := range slices.Chunk(own, size) {
					if err := handle(ctx, chunk); err != nil {
						return err
					}
				}
				return nil
			})
		}
		return group.Wait()
	})
}

func workOnEach(ctx context.Context, tx pgx.Tx, msgs []*handler.Message) error {
	for _, msg := range msgs {
		if err := work(ctx, tx, msg); err != nil {
			return err
		}
	}
	return nil
}

// workOnSet is workOnEach in one statement. The keys must be distinct.
func workOnSet(ctx context.Context, tx pgx.Tx, msgs []*handler.Message) (err error) {
	ids := make([]int, len(msgs))
	for i, msg := range msgs {
		ids[i], err = strconv.Atoi(string(msg.Key))
		if err != nil {
			return fmt.Errorf("read the account of message %s: %w", msg.ID, err)
		}
	}
	_, err = tx.Exec(ctx, `UPDATE accounts SET balance = balance + 1 WHERE id = ANY ($1)`, ids)
	return err
}
