package main

import (
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/semel-go/semel/breaker/httpbreaker"
)

const (
	callsPerSecond = 10
	callerWorkers  = 4
)

// limitedProvider accepts callsPerSecond requests in any second.
type limitedProvider struct {
	mu       sync.Mutex // guards accepted
	accepted []time.Time
}

func (p *limitedProvider) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := len(p.accepted); n < callsPerSecond || time.Since(p.accepted[n-callsPerSecond]) >= time.Second {
		p.accepted = append(p.accepted, time.Now())
		return
	}
	w.Header().Set("Retry-After", "1")
	w.WriteHeader(http.StatusTooManyRequests)
}

// postTo returns a call for a ledger.
func postTo(transport *httpbreaker.Transport, url string) func(context.Context, string) ([]byte, error) {
	return func(ctx context.Context, key string) ([]byte, error) {
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, http.NoBody)
		if err != nil {
			return nil, err
		}
		req.Header.Set("Idempotency-Key", key)
		resp, err := transport.Client().Do(req)
		if err != nil {
			return nil, err
		}
		defer func() { _ = resp.Body.Close() }()
		return nil, httpbreaker.Check(resp)
	}
}
