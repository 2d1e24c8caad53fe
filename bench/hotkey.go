package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

const (
	hotKeyReplicas, hotKeyWorkers = 3, 8

	// hotType marks the messages of a hot key. Beside other keys, their handler takes hotHandler.
	hotType    = "payment.hot"
	hotHandler = 200 * time.Millisecond

	// otherEvery is the interval between the messages of other keys, and otherPatience their longest measured wait.
	otherEvery    = 20 * time.Millisecond
	otherPatience = 10 * time.Second
)

// hotKeys is a backlog of some keys, and the way in which all messages arrive.
type hotKeys struct {
	keys, rows int
	arrive     func(context.Context, *database, *inbox.Inbox, []*handler.Message) error
}

func byStoreAll(ctx context.Context, _ *database, in *inbox.Inbox, msgs []*handler.Message) error {
	_, err := in.StoreAll(ctx, msgs)
	return err
}

func asTimers(ctx context.Context, db *database, _ *inbox.Inbox, msgs []*handler.Message) error {
	timers, batch := inbox.NewTimers(db.schema, "bench"), &pgx.Batch{}
	for _, msg := range msgs {
		if err := timers.QueueSet(ctx, batch, inbox.Timer{ID: msg.ID, Key: msg.Key, Type: msg.Type, Payload: msg.Payload}, nil); err != nil {
			return err
		}
	}
	return db.pool.SendBatch(ctx, batch).Close()
}

// run stores the backlog in a new database, one key after the other, and starts the replicas with the handler h.
// It stops them when measure returns.
func (k hotKeys) run(ctx context.Context, replicas int, h handler.Func, measure func(*database, *inbox.Inbox) error) error {
	db, err := newDatabase(ctx, workers)
	if err != nil {
		return err
	}
	defer db.drop()
	inboxes := make([]*inbox.Inbox, replicas)
	for i := range inboxes {
		pool, err := newPool(ctx, db.schema, hotKeyWorkers, nil)
		if err != nil {
			return err
		}
		defer pool.Close()
		inboxes[i], err = inbox.New(pool, "bench", h, inbox.Config{Schema: db.schema, Logger: silent(), Workers: hotKeyWorkers})
		if err != nil {
			return err
		}
	}
	for key := range k.keys {
		msgs := newMessages(k.rows)
		for _, msg := range msgs {
			msg.Type, msg.Key = hotType, []byte(strconv.Itoa(accounts+key+1)) // the other messages have lower keys
		}
		for chunk := range slices.Chunk(msgs, storedAtOnce) {
			if err := k.arrive(ctx, db, inboxes[0], chunk); err != nil {
				return err
			}
		}
	}
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	for _, in := range inboxes {
		running.Go(func() { _ = in.Work(ctx) }) // measure notices a replica that does not work
	}
	return measure(db, inboxes[0])
}

// behindHotKeys measures the longest time from the arrival of another key's message to its handler.
func behindHotKeys(k hotKeys) func(*bench, context.Context) (result, error) {
	return func(b *bench, ctx context.Context) (result, error) {
		var waits []float64
		for range b.rounds {
			wait, err := k.longestWait(ctx, b.round)
			if err != nil {
				return result{}, err
			}
			waits = append(waits, wait.Seconds())
		}
		return result{value: median(waits), digits: 2, details: []string{
			fmt.Sprintf("min %.2f, max %.2f of %d rounds", slices.Min(waits), slices.Max(waits), b.rounds),
			fmt.Sprintf("behind %d times %d rows, on %d replicas; a round gives up after %s", k.keys, k.rows, hotKeyReplicas, otherPatience),
		}}, nil
	}
}

func (k hotKeys) longestWait(ctx context.Context, round time.Duration) (longest time.Duration, err error) {
	var mu sync.Mutex
	waiting := map[string]time.Time{}
	err = k.run(ctx, hotKeyReplicas, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.Type == hotType {
			time.Sleep(hotHandler)
			return nil
		}
		mu.Lock()
		if since, ok := waiting[msg.ID]; ok {
			longest = max(longest, time.Since(since))
			delete(waiting, msg.ID)
		}
		mu.Unlock()
		return work(ctx, tx, msg)
	}, func(db *database, in *inbox.Inbox) error {
		for began := time.Now(); ctx.Err() == nil; time.Sleep(otherEvery) {
			mu.Lock()
			for _, since := range waiting {
				longest = max(longest, time.Since(since))
			}
			isOver, msg := time.Since(began) > round, newMessage()
			isDone := isOver && len(waiting) == 0 || longest > otherPatience
			if !isOver {
				waiting[msg.ID] = time.Now()
			}
			mu.Unlock()
			if isDone {
				return nil
			}
			if !isOver {
				if err := k.arrive(ctx, db, in, []*handler.Message{msg}); err != nil {
					return err
				}
			}
		}
		return ctx.Err()
	})
	return longest, err
}

// ownRate returns the side that measures how fast one replica drains the backlog during a round, with a quick handler.
func (k hotKeys) ownRate(name string, round time.Duration) side {
	return side{name, func(ctx context.Context) (rate float64, err error) {
		var handled atomic.Int64
		err = k.run(ctx, 1, func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
			defer handled.Add(1)
			_, err := tx.Exec(ctx, updateAccount, 1)
			return err
		}, func(*database, *inbox.Inbox) error {
			began := time.Now()
			for time.Since(began) < round && handled.Load() < int64(k.keys*k.rows) {
				time.Sleep(time.Millisecond)
			}
			rate = float64(handled.Load()) / time.Since(began).Seconds()
			return ctx.Err()
		})
		return rate, err
	}}
}

// hotKeyRate compares the rate of one key with a deep backlog to that with a tenth of it.
func (b *bench) hotKeyRate(ctx context.Context) (result, error) {
	deep, shallow := hotKeys{keys: 1, rows: 20_000, arrive: byStoreAll}, hotKeys{keys: 1, rows: 2000, arrive: byStoreAll}
	return b.pairs(ctx, deep.ownRate("20,000 rows", b.round), shallow.ownRate("2,000 rows", b.round))
}
