package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/transports/memory"
)

const (
	catchUpKeys = 100

	// catchUpCall is the time of an accepted call.
	catchUpCall = 20 * time.Millisecond

	// A consumer has caught up once at most caughtUpLag messages have no effect.
	caughtUpLag = 2 * callerWorkers

	// A round gives up after giveUpAfter times the expected time, because the lag may grow for ever.
	giveUpAfter = 10
)

// catchUp measures how long a half-busy consumer needs to catch up after an episode of 429s.
// The value is its time with backlogs, divided by its time with HeldInMemory.
func (b *bench) catchUp(ctx context.Context) (result, error) {
	capacity, err := withSteadyConsumer(ctx, inbox.HeldInMemory, (*steadyConsumer).capacity)
	if err != nil {
		return result{}, err
	}
	// The spare half of the capacity needs as long as the episode, and the last hold a second.
	limit := giveUpAfter * (b.round + time.Second)
	episode := func(c *steadyConsumer, ctx context.Context) (float64, error) {
		return c.catchUp(ctx, capacity/2, b.round, limit)
	}
	var ratios []float64
	seconds := map[inbox.HeldPolicy][]float64{}
	sides := []inbox.HeldPolicy{inbox.HeldInMemory, inbox.HeldAuto}
	for round := range b.rounds {
		for _, held := range sides {
			took, err := withSteadyConsumer(ctx, held, episode)
			if err != nil {
				return result{}, err
			}
			seconds[held] = append(seconds[held], took)
		}
		ratios = append(ratios, seconds[inbox.HeldAuto][round]/seconds[inbox.HeldInMemory][round])
		slices.Reverse(sides) // a drift of the machine must not favour one side
	}
	backlogs, inMemory := seconds[inbox.HeldAuto], seconds[inbox.HeldInMemory]
	if slices.Max(inMemory) >= limit.Seconds() {
		return result{}, fmt.Errorf("catch up with HeldInMemory: not done after %s: use a quieter machine", limit)
	}
	details := []string{
		fmt.Sprintf("min %.2f, max %.2f of %d rounds", slices.Min(ratios), slices.Max(ratios), b.rounds),
		fmt.Sprintf("backlogs %.1f s, memory %.1f s, after %s at %.0f/s", median(backlogs), median(inMemory), b.round, capacity/2),
	}
	if slices.Max(backlogs) >= limit.Seconds() {
		details = append(details, fmt.Sprintf("a lower bound: backlogs had not caught up after %s", limit))
	}
	return result{value: median(ratios), digits: 2, details: details}, nil
}

// steadyConsumer is a running consumer with its source and its provider.
type steadyConsumer struct {
	in        *inbox.Inbox
	queue     *memory.Queue
	sent      int
	isLimited atomic.Bool
}

// withSteadyConsumer returns the result of measure for a new consumer.
func withSteadyConsumer(
	ctx context.Context, held inbox.HeldPolicy, measure func(*steadyConsumer, context.Context) (float64, error),
) (float64, error) {
	db, err := newDatabase(ctx, callerWorkers)
	if err != nil {
		return 0, err
	}
	defer db.drop()
	c := &steadyConsumer{queue: memory.NewQueue("bench")}
	server := httptest.NewServer(http.HandlerFunc(c.answer))
	defer server.Close()
	post := postTo(httpbreaker.New(httpbreaker.Config{Logger: silent()}), server.URL)
	c.in, err = inbox.New(db.pool, "bench", work, inbox.Config{
		Schema: db.schema, Logger: silent(), Workers: callerWorkers, Held: held,
		Prepare: func(ctx context.Context, msg *handler.Message) error {
			_, err := post(ctx, msg.ID)
			return err
		},
	})
	if err != nil {
		return 0, err
	}
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	running.Go(func() { stop(c.in.Run(ctx, memory.NewSource(c.queue))) })
	return measure(c, ctx)
}

func (c *steadyConsumer) answer(w http.ResponseWriter, _ *http.Request) {
	if c.isLimited.Load() {
		w.Header().Set("Retry-After", "1")
		w.WriteHeader(http.StatusTooManyRequests)
		return
	}
	time.Sleep(catchUpCall)
}

// capacity returns the messages per second of a consumer with a backlog.
func (c *steadyConsumer) capacity(ctx context.Context) (float64, error) {
	const backlog = 400
	if err := c.warmUp(ctx); err != nil {
		return 0, err
	}
	began := time.Now()
	err := errors.Join(c.sendUpTo(ctx, c.sent+backlog), c.queue.Wait(ctx))
	return backlog / time.Since(began).Seconds(), err
}

// catchUp sends perSecond messages during an episode and after it. It returns the seconds from
// the episode's end until the consumer has caught up, or until limit.
func (c *steadyConsumer) catchUp(ctx context.Context, perSecond float64, episode, limit time.Duration) (float64, error) {
	if err := c.warmUp(ctx); err != nil {
		return 0, err
	}
	began, earlier := time.Now(), c.sent
	for ctx.Err() == nil {
		elapsed := time.Since(began)
		c.isLimited.Store(elapsed < episode)
		if err := c.sendUpTo(ctx, earlier+int(perSecond*elapsed.Seconds())); err != nil {
			return 0, err
		}
		lag := c.sent - int(c.in.Stats().Processed)
		if took := elapsed - episode; took > 0 && lag <= caughtUpLag || took >= limit {
			return took.Seconds(), nil
		}
		time.Sleep(10 * time.Millisecond)
	}
	return 0, context.Cause(ctx)
}

// warmUp keeps the start of the consumer and its connections out of the measurement.
func (c *steadyConsumer) warmUp(ctx context.Context) error {
	return errors.Join(c.sendUpTo(ctx, catchUpKeys), c.queue.Wait(ctx))
}

// sendUpTo publishes messages, with the keys in turn, until total have been sent.
func (c *steadyConsumer) sendUpTo(ctx context.Context, total int) error {
	msgs := newMessages(total - c.sent)
	for _, msg := range msgs {
		msg.Key = []byte(strconv.Itoa(c.sent%catchUpKeys + 1))
		c.sent++
	}
	return errors.Join(c.queue.Publish(ctx, msgs)...)
}
