package main

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"time"
)

const (
	slowCall    = 500 * time.Millisecond
	slowWorkers = 200
	slowBacklog = 3000

	// slowConns is the number of connections for handlers. The pool has two more.
	slowConns = 8
)

// slowCalls measures the rate of a consumer that has far more workers than connections.
func (b *bench) slowCalls(ctx context.Context) (result, error) {
	var rates []float64
	for range b.rounds {
		rate, err := slowRound(ctx)
		if err != nil {
			return result{}, err
		}
		rates = append(rates, rate)
	}
	return result{value: median(rates), details: []string{
		fmt.Sprintf("min %.0f, max %.0f of %d rounds", slices.Min(rates), slices.Max(rates), b.rounds),
		fmt.Sprintf("%d calls of %s, %d workers, a pool of %d", slowBacklog, slowCall, slowWorkers, slowConns+2),
	}}, nil
}

func slowRound(ctx context.Context) (perSecond float64, err error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	db, err := newDatabase(ctx, slowConns)
	if err != nil {
		return 0, err
	}
	defer db.drop()
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { time.Sleep(slowCall) }))
	defer server.Close()
	in, err := db.accountsCaller(server.URL, slowWorkers)
	for i := 0; i < slowBacklog && err == nil; i++ {
		msg := newMessage()
		msg.Type = freeAccount
		_, err = in.Store(ctx, msg)
	}
	if err != nil {
		return 0, err
	}
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	began := time.Now()
	running.Go(func() { stop(in.Work(ctx)) })
	for ctx.Err() == nil && in.Stats().Processed < slowBacklog {
		time.Sleep(10 * time.Millisecond)
	}
	return slowBacklog / time.Since(began).Seconds(), context.Cause(ctx)
}
