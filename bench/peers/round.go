package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"runtime/pprof"
	"slices"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/bench/internal/network"
)

const (
	// warmUpMessages is the number of messages for each partition.
	warmUpMessages = 10
	checkInterval  = 10 * time.Millisecond

	// storedPerSecond sizes the backlog of a side that stores first, for each second of a round.
	storedPerSecond = 10_000
)

type bench struct {
	url          string
	rounds       int
	duration     time.Duration
	stallTimeout time.Duration // after this time without progress, missing effects count as lost
}

// result is the outcome of one round. The counts include the warm-up.
type result struct {
	rate                   float64 // messages per second
	effects, lost, doubled int
}

// bySide holds the rounds over one link, by side name.
type bySide map[string][]result

// measure runs cycles of one round per side.
// Every second cycle is reversed, so that a drift of the machine favours no side.
func (b bench) measure(ctx context.Context, sides []side, over link, progress io.Writer) (bySide, error) {
	if over == remote {
		defer network.SpareProcessors(connections)()
	}
	results := bySide{}
	order := slices.Clone(sides)
	for i := range b.rounds {
		for _, s := range order {
			var r result
			var err error
			pprof.Do(ctx, pprof.Labels("side", s.name+over.suffix()), func(ctx context.Context) {
				r, err = b.round(ctx, s, over)
			})
			if err != nil {
				return nil, fmt.Errorf("round %d of %s, %s: %w", i+1, s.name, over, err)
			}
			fmt.Fprintf(progress, "round %d of %s, %s: %.0f/s\n", i+1, s.name, over, r.rate)
			results[s.name] = append(results[s.name], r)
		}
		slices.Reverse(order)
	}
	return results, nil
}

func (b bench) round(ctx context.Context, s side, over link) (_ result, err error) {
	db, err := newDatabase(ctx, b.url, over)
	if err != nil {
		return result{}, err
	}
	defer func() { err = errors.Join(err, db.close(ctx)) }()
	l := &load{side: s, db: db, stallTimeout: b.stallTimeout}
	backlog := int(b.duration.Seconds() * storedPerSecond)
	if s.usesBroker() {
		return l.consumeBacklog(ctx, backlog)
	}
	l.deliver, err = s.start(ctx, db)
	if err != nil {
		return result{}, fmt.Errorf("start: %w", err)
	}
	if s.storesFirst {
		return l.handleBacklog(ctx, backlog)
	}
	if db.work != nil {
		if err := db.work(ctx); err != nil {
			return result{}, fmt.Errorf("start the workers: %w", err)
		}
	}
	warm, _, err := l.run(ctx, l.warmUp)
	if err != nil {
		return result{}, fmt.Errorf("warm up: %w", err)
	}
	runtime.GC()

	duration := b.duration
	if s.brief {
		duration /= 2
	}
	began := time.Now()
	r, ended, err := l.run(ctx, func(ctx context.Context, partition int) error {
		return l.sendUntil(ctx, partition, began.Add(duration))
	})
	if err != nil {
		return result{}, err
	}
	r.rate = float64((r.effects-r.doubled)-(warm.effects-warm.doubled)) / ended.Sub(began).Seconds()
	return r, nil
}

// load sends the messages of one round and checks their effects.
type load struct {
	side         side
	db           *database
	deliver      deliverFunc
	stallTimeout time.Duration

	sent atomic.Int64
	// expected holds the balance of each account. A partition writes only those of its own accounts.
	expected [accounts]int
}

// run calls send for all partitions at once, then waits for the effects.
func (l *load) run(ctx context.Context, send sendFunc) (result, time.Time, error) {
	if err := send.toAll(ctx); err != nil {
		return result{}, time.Time{}, err
	}
	return l.awaitEffects(ctx)
}

// sendFunc delivers messages of one partition.
type sendFunc func(ctx context.Context, partition int) error

func (send sendFunc) toAll(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	for partition := range partitions {
		group.Go(func() error { return send(ctx, partition) })
	}
	if err := group.Wait(); err != nil {
		return fmt.Errorf("deliver: %w", err)
	}
	return nil
}

// handleBacklog stores at least n messages, and then starts the workers. The clock starts
// when a tenth is handled, so that it omits their start.
func (l *load) handleBacklog(ctx context.Context, n int) (result, error) {
	if err := l.store(ctx, n); err != nil {
		return result{}, err
	}
	runtime.GC()
	if err := l.db.work(ctx); err != nil {
		return result{}, fmt.Errorf("start the workers: %w", err)
	}
	for deadline := time.Now().Add(l.stallTimeout); l.db.handled.Load() < l.sent.Load()/10 && time.Now().Before(deadline) && ctx.Err() == nil; {
		time.Sleep(time.Millisecond)
	}
	began, waiting := time.Now(), l.queued()
	r, ended, err := l.awaitEffects(ctx)
	r.rate = float64(waiting) / ended.Sub(began).Seconds()
	return r, err
}

// store delivers at least n messages, the same number for each partition.
func (l *load) store(ctx context.Context, n int) error {
	return sendFunc(func(ctx context.Context, partition int) (err error) {
		for sent := 0; sent*partitions < n && err == nil; sent += l.side.poll {
			err = l.deliver(ctx, l.next(partition, l.side.poll))
		}
		return err
	}).toAll(ctx)
}

// warmUp delivers its messages twice, to expose a side that does not deduplicate.
func (l *load) warmUp(ctx context.Context, partition int) error {
	payments := l.next(partition, warmUpMessages)
	if err := l.deliver(ctx, payments); err != nil {
		return err
	}
	return l.deliver(ctx, payments)
}

func (l *load) sendUntil(ctx context.Context, partition int, deadline time.Time) error {
	for ctx.Err() == nil {
		if l.queued() > l.side.backlog {
			time.Sleep(checkInterval)
		} else if err := l.deliver(ctx, l.next(partition, l.side.poll)); err != nil {
			return err
		}
		if time.Now().After(deadline) {
			break
		}
	}
	return ctx.Err()
}

func (l *load) next(partition, n int) []payment {
	payments := newPayments(partition, n, l.side.messageBytes())
	for _, p := range payments {
		l.expected[p.Account]++
	}
	l.sent.Add(int64(n))
	return payments
}

// queued estimates the messages in the side's queue. Without a queue it is 0.
func (l *load) queued() int {
	if l.side.backlog == 0 && !l.side.storesFirst {
		return 0
	}
	return int(l.sent.Load() - l.db.handled.Load())
}

// awaitEffects returns the counts and the time of the last progress. It reads the
// balances only when the queue seems empty or stalled, because reading slows the side.
func (l *load) awaitEffects(ctx context.Context) (result, time.Time, error) {
	queued, progressed := l.queued(), time.Now()
	for ; ctx.Err() == nil; time.Sleep(checkInterval) {
		now := time.Now()
		if n := l.queued(); n != queued {
			queued, progressed = n, now
		}
		stalled := now.Sub(progressed) > l.stallTimeout
		if queued > 0 && !stalled {
			continue
		}
		switch r, err := l.count(ctx); {
		case err != nil, r.lost == 0:
			return r, now, err
		case stalled:
			return r, progressed, nil
		}
	}
	return result{}, time.Time{}, ctx.Err()
}

// count compares each balance with its messages. A loss and a double cancel out only
// within one account.
func (l *load) count(ctx context.Context) (result, error) {
	var r result
	var account, balance int
	rows, _ := l.db.pool.Query(ctx, `SELECT id, balance FROM accounts`) // ForEachRow returns the error
	_, err := pgx.ForEachRow(rows, []any{&account, &balance}, func() error {
		r.effects += balance
		r.lost += max(0, l.expected[account]-balance)
		r.doubled += max(0, balance-l.expected[account])
		return nil
	})
	if err != nil {
		return result{}, fmt.Errorf("count effects: %w", err)
	}
	return r, nil
}
