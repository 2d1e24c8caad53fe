package main

import (
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/semel-go/semel/handler"
)

// stopwatch collects durations. It is safe for concurrent use.
type stopwatch struct {
	mu    sync.Mutex
	times []time.Duration
}

func (w *stopwatch) add(d time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.times = append(w.times, d)
}

// p99 returns the 99th percentile, in milliseconds.
func (w *stopwatch) p99() (float64, error) { return w.percentile(99) }

func (w *stopwatch) percentile(p float64) (ms float64, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.times) == 0 {
		return 0, errors.New("nothing was timed")
	}
	slices.Sort(w.times)
	rank := int(math.Ceil(p * float64(len(w.times)) / 100))
	return float64(w.times[rank-1]) / float64(time.Millisecond), nil
}

// timing wraps handle to record the duration of each successful call.
func (w *stopwatch) timing(handle handleFunc) handleFunc {
	return func(ctx context.Context, msg *handler.Message) error {
		began := time.Now()
		if err := handle(ctx, msg); err != nil {
			return err
		}
		w.add(time.Since(began))
		return nil
	}
}

// p99Of runs n workers for d and returns the 99th percentile of their calls'
// durations, in milliseconds.
func p99Of(ctx context.Context, n int, d time.Duration, handle handleFunc) (float64, error) {
	var w stopwatch
	if _, err := rate(ctx, n, d, fresh, w.timing(handle)); err != nil {
		return 0, err
	}
	return w.p99()
}
