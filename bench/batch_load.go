package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/bench/internal/network"
	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/child"
)

const (
	// spinRole is the child process that only uses a processor.
	spinRole child.Role[struct{}] = "spin"

	// busyLoops is the number of such processes in batch.beside_busy_loops.
	busyLoops = 2

	// largeBatch is the MaxBatch of the benchmarks with conflicts.
	largeBatch = 100

	// backlogRate is the rate of stored messages, per second, for which the backlog of a round suffices.
	backlogRate = 20_000
)

// batchBesideBusyLoops is batchAgainstInline while other processes compete for the processors.
func (b *bench) batchBesideBusyLoops(ctx context.Context) (result, error) {
	for range busyLoops {
		cmd := spinRole.Command(ctx, struct{}{})
		stdin, err := cmd.StdinPipe()
		if err != nil {
			return result{}, err
		}
		if err := cmd.Start(); err != nil {
			return result{}, fmt.Errorf("start a busy loop: %w", err)
		}
		defer func() {
			_ = stdin.Close()
			_ = cmd.Wait()
		}()
	}
	r, err := b.batchAgainstInline(ctx)
	r.details = append(r.details, fmt.Sprintf("beside %d busy loops", busyLoops))
	return r, err
}

// spinAsChild is a busy loop. It ends when its input is closed, so it cannot outlive its parent.
func spinAsChild(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		cancel()
	}()
	for ctx.Err() == nil {
	}
	return nil
}

// storedConflicts compares large batches of stored messages with single ones. The messages
// have no keys, so concurrent batches update the same accounts.
func (b *bench) storedConflicts(ctx context.Context) (result, error) {
	return b.conflicts(ctx, nil)
}

// storedConflictsRemote is storedConflicts with a delay in each round trip.
func (b *bench) storedConflictsRemote(ctx context.Context) (result, error) {
	defer network.SpareProcessors(workers)()
	r, err := b.conflicts(ctx, network.Dial)
	r.details = append(r.details, fmt.Sprintf("%s added to each round trip", network.TripDelay))
	return r, err
}

func (b *bench) conflicts(ctx context.Context, dial dialFunc) (result, error) {
	db, err := newDatabase(ctx, workers)
	if err != nil {
		return result{}, err
	}
	defer db.drop()
	pool, err := newPool(ctx, db.schema, workers, dial)
	if err != nil {
		return result{}, err
	}
	defer pool.Close()
	credit := func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		return work(ctx, tx, &handler.Message{ID: msg.ID, Key: []byte(msg.Type)})
	}
	var inboxes [2]*inbox.Inbox
	for i, size := range []int{largeBatch, 1} {
		cfg := inbox.Config{Schema: db.schema, Workers: workers, MaxBatch: size, Logger: silent()}
		if inboxes[i], err = inbox.New(pool, "bench", credit, cfg); err != nil {
			return result{}, err
		}
	}
	working := func(name string, in *inbox.Inbox) side {
		return db.checked(side{name, func(ctx context.Context) (float64, error) { return b.workOnBacklog(ctx, db, in) }})
	}
	r, err := b.compareWarm(ctx, ratio(rateFormat), working("batched", inboxes[0]), working("single", inboxes[1]))
	r.details = append(r.details, fmt.Sprintf("MaxBatch %d, %d workers, %d accounts, no keys", largeBatch, workers, accounts), batchDetails(inboxes[0]))
	return r, err
}

// workOnBacklog stores messages without keys, whose type is an account. It returns the rate at
// which in handles them during one round, or until all are handled.
func (b *bench) workOnBacklog(ctx context.Context, db *database, in *inbox.Inbox) (float64, error) {
	backlog := int64(backlogRate * b.round.Seconds())
	err := db.exec(ctx, `TRUNCATE inbox_messages, processed_messages`, fmt.Sprintf(`
		WITH claimed AS (
			INSERT INTO processed_messages (consumer_id, message_id, outcome)
			SELECT %d, lpad(to_hex(n), 32, '0')::uuid, 4 FROM generate_series(1, %d) AS n
			RETURNING consumer_id, message_id
		)
		INSERT INTO inbox_messages (consumer_id, message_id, message_text, ready_at, message_type, payload)
		SELECT consumer_id, message_id, message_id::text, clock_timestamp(), floor(random() * %d + 1)::text, convert_to(repeat('x', %d), 'UTF8')
		FROM claimed`, dedup.ConsumerID("bench"), backlog, accounts, payloadBytes), `ANALYZE inbox_messages, processed_messages`)
	if err != nil {
		return 0, err
	}
	before := in.Stats().Processed
	handled := func() int64 { return in.Stats().Processed - before }
	run, stop := context.WithCancel(ctx)
	defer stop()
	ended := make(chan error, 1)
	began := time.Now()
	go func() { ended <- in.Work(run) }()
	for time.Since(began) < b.round && handled() < backlog && ctx.Err() == nil {
		time.Sleep(time.Millisecond)
	}
	rate := float64(handled()) / time.Since(began).Seconds()
	stop()
	err = errors.Join(<-ended, context.Cause(ctx))
	db.expected.Add(handled())
	return rate, err
}
