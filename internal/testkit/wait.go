package testkit

import (
	"context"
	"fmt"
	"testing"
	"time"
)

// Timeout is how long [Await] waits. It is long because other tests keep the machine busy.
const Timeout = time.Minute

// ShortTimeout is for a timeout of the product that a test lets expire, and that a healthy step
// of the same test must beat. On a busy machine, such a step can stall for a second or two.
const ShortTimeout = 5 * time.Second

const pollInterval = 10 * time.Millisecond

// Await waits until reached returns true, and fails the test after [Timeout].
// The second argument names the state in the failure, as in "an empty queue".
//
// Unlike require.Eventually, it calls reached on the test's goroutine. So
// reached may fail the test, and never runs after the test has ended.
func Await(tb testing.TB, what string, reached func() bool) {
	tb.Helper()
	// The test's own context has already ended when a cleanup waits.
	ctx, cancel := context.WithTimeout(context.Background(), Timeout)
	defer cancel()
	if err := Poll(ctx, what, reached); err != nil {
		tb.Fatal(err)
	}
}

// AwaitWithin is [Await] with the deadline d. It is for a state that must come before a timeout
// of the product, or that needs longer than [Timeout].
//
// It cannot interrupt reached. If reached blocks and returns true after d, the test fails too.
func AwaitWithin(tb testing.TB, what string, d time.Duration, reached func() bool) {
	tb.Helper()
	AwaitEvery(tb, what, d, pollInterval, reached)
}

// AwaitEvery is [AwaitWithin] with its own interval between the calls of reached.
// It is for an expensive condition, or for a state that lasts only milliseconds.
func AwaitEvery(tb testing.TB, what string, d, interval time.Duration, reached func() bool) {
	tb.Helper()
	began := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), d)
	defer cancel()
	if err := poll(ctx, what, interval, reached); err != nil {
		tb.Fatal(err)
	} else if took := time.Since(began); took > d {
		tb.Fatal(fmt.Errorf("reached too late: %s: took %s, want at most %s", what, took, d))
	}
}

// AwaitCount waits until count returns want. It is [Await] for a backlog, which a busy machine
// may not finish within any fixed time. It fails the test only after [Timeout] without progress.
//
// Progress means that the count is closer to want than ever before, so a count that only
// goes up and down fails too. If the count may pass want, the caller limits it with min.
func AwaitCount[N int | int64](tb testing.TB, what string, want N, count func() N) {
	tb.Helper()
	distance := func(n N) N { return max(want-n, n-want) }
	got := count()
	closest, progressAt := distance(got), time.Now()
	for ; got != want; got = count() {
		if distance(got) < closest {
			closest, progressAt = distance(got), time.Now()
		}
		if time.Since(progressAt) >= Timeout {
			tb.Fatal(fmt.Errorf("not reached: %s: the count is %d, want %d: no progress for %s", what, got, want, Timeout))
			return
		}
		time.Sleep(pollInterval)
	}
}

// Never fails the test if happened returns true within d. A slow machine cannot cause a failure.
//
// Unlike require.Never, it calls happened on the test's goroutine. So a slow
// query in happened cannot overlap the next step of the test, or its cleanup.
func Never(tb testing.TB, what string, d time.Duration, happened func() bool) {
	tb.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), d)
	defer cancel()
	if Poll(ctx, what, happened) == nil {
		tb.Fatal(fmt.Errorf("must not happen: %s", what))
	}
}

// Poll is [Await] for code without a test, or with a deadline of its own. It
// returns an error if ctx ends before reached returns true.
func Poll(ctx context.Context, what string, reached func() bool) error {
	return poll(ctx, what, pollInterval, reached)
}

func poll(ctx context.Context, what string, interval time.Duration, reached func() bool) error {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for !reached() {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return fmt.Errorf("not reached: %s: %w", what, context.Cause(ctx))
		}
	}
	return nil
}
