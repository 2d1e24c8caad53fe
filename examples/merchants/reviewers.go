package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

// latencyLimit is the endpoint's latency target, even during an outage.
const latencyLimit = 300 * time.Millisecond

// doubleClickEvery makes every fifth reviewer send two concurrent requests.
const doubleClickEvery = 5

// reviewers approve merchants over HTTP at a fixed rate.
type reviewers struct {
	endpoint string
	client   *http.Client

	mu       sync.Mutex // guards the fields below
	outage   bool       // the broker is unavailable
	approved []string   // merchants that the endpoint reported as approved
	repeats  int        // requests for an already approved merchant
	refused  int        // approvals that were rolled back
	up, down []time.Duration
}

// work approves the given merchants, rate per second.
func (r *reviewers) work(ctx context.Context, ids []string, rate int) error {
	tick := time.NewTicker(time.Second / time.Duration(rate))
	defer tick.Stop()
	g, ctx := errgroup.WithContext(ctx)
	for i, id := range ids {
		times := 1
		if i%doubleClickEvery == 0 {
			times = 2
		}
		for range times {
			g.Go(func() error { return r.approve(ctx, id) })
		}
		select {
		case <-ctx.Done():
			return g.Wait()
		case <-tick.C:
		}
	}
	return g.Wait()
}

func (r *reviewers) approve(ctx context.Context, id string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, r.endpoint+"/merchants/"+id+"/approval", nil)
	if err != nil {
		return err
	}
	req.Header.Set("If-Match", `"1"`)
	began := time.Now()
	resp, err := r.client.Do(req)
	if err != nil {
		return fmt.Errorf("request approval of merchant %q: %w", id, err)
	}
	body, _ := io.ReadAll(io.LimitReader(resp.Body, 1<<10))
	_ = resp.Body.Close()
	return r.record(id, resp.StatusCode, time.Since(began), body)
}

func (r *reviewers) record(id string, status int, took time.Duration, body []byte) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.outage {
		r.down = append(r.down, took)
	} else {
		r.up = append(r.up, took)
	}
	switch status {
	case http.StatusCreated:
		r.approved = append(r.approved, id)
	case http.StatusOK:
		r.repeats++
	case http.StatusConflict:
		r.refused++
	default:
		return fmt.Errorf("request approval of merchant %q: status %d: %s", id, status, body)
	}
	return nil
}

// setOutage records whether the broker is unavailable.
func (r *reviewers) setOutage(outage bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.outage = outage
}

// latencies are the endpoint's response times.
type latencies []time.Duration

// all returns the latencies measured so far.
func (r *reviewers) all() latencies {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Concat(r.up, r.down)
}

// p99 returns the 99th percentile.
func (a latencies) p99() time.Duration {
	if len(a) == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(a))
	return sorted[(len(sorted)*99+99)/100-1]
}

// late counts the latencies above latencyLimit.
func (a latencies) late() (n int) {
	for _, took := range a {
		if took > latencyLimit {
			n++
		}
	}
	return n
}

func (a latencies) String() string {
	if len(a) == 0 {
		return "none"
	}
	return fmt.Sprintf("%d responses, p99 %s, max %s", len(a), a.p99().Round(time.Millisecond), slices.Max(a).Round(time.Millisecond))
}
