package inboxmodel_test

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/handler"
	requests "github.com/semel-go/semel/internal/provider/request"
	"github.com/semel-go/semel/internal/testkit/services"
)

// One account is limited during a deploy, while the later messages of its key need the other account.
func TestMixed_Backlogs(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	d := &drawer{}
	v := newTheatre(t, 1).play(history{features{rateLimits}, []step{
		{Do: limitAccount, Pick: 1, Times: 5},
		{Do: send, Messages: []sent{d.plainMessage("a"), d.plainMessage("a"), d.plainMessage("a")}},
		{Do: restart, After: 5},
		{Do: send, Messages: []sent{d.plainMessage("a")}},
	}})

	require.Zero(t, v, "PROMISE BROKEN")
}

// withLimits adds rate limits, and the settings for held messages. It has its own random numbers,
// so that the rest of a seed's history stays the same.
func withLimits(seed uint64, h history) history {
	d := &drawer{Rand: rand.New(rand.NewPCG(seed, 2))}
	policies := []features{nil, nil, {manyWorkers}, {heldInMemory}}
	h.Settings = append(h.Settings, oneOf(d, policies)...)
	isLimited := d.chance(0.4)
	if isLimited {
		h.Settings = append(h.Settings, rateLimits)
	}
	var steps []step
	for _, s := range h.Steps {
		switch {
		case s.Do == reconfigure:
			s.Settings = append(s.Settings, oneOf(d, policies)...)
		case s.Do == send && isLimited && d.chance(0.4):
			steps = append(steps, step{Do: limitAccount, Pick: d.IntN(2), Times: 1 + d.IntN(4)})
		}
		steps = append(steps, s)
	}
	h.Steps = steps
	return h
}

// RoundTrip refuses as many requests of an account as the history has asked for.
func (p *provider) RoundTrip(req *http.Request) (*http.Response, error) {
	resp := &http.Response{StatusCode: http.StatusOK, Header: http.Header{"Retry-After": {"0"}}, Body: http.NoBody, Request: req}
	time.Sleep(time.Millisecond) // requests overlap
	refusals := &p.refusals[slices.Index(accounts, req.URL.Host)]
	if n := refusals.Load(); n > 0 && refusals.CompareAndSwap(n, n-1) {
		resp.StatusCode = http.StatusTooManyRequests
	}
	return resp, nil
}

var accounts = []string{"even.invalid", "odd.invalid"}

func (p *provider) client(settings features) *http.Client {
	cfg := httpbreaker.Config{
		Base: p, Logger: slog.New(slog.DiscardHandler), RateLimitWait: time.Hour, Budget: breaker.BudgetConfig{PerSecond: 1e6},
	}
	if settings.has(manyWorkers) {
		cfg.MaxConcurrent = 1
	}
	return httpbreaker.New(cfg).Client()
}

// passLimit sends a request to the account of a message. The messages of one key use both accounts.
func (c *consumer) passLimit(ctx context.Context, msg *handler.Message) error {
	if !c.w.History.Settings.has(rateLimits) {
		return nil
	}
	name := nameOf(msg)
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+accounts[name[len(name)-1]%2], http.NoBody)
	if err != nil {
		return err
	}
	resp, err := c.accounts.Do(req)
	if err == nil {
		defer func() { _ = resp.Body.Close() }()
		err = httpbreaker.Check(resp)
	}
	if isHeld(err) && (c.settings.has(byProcess) || c.settings.has(byProcessBatch)) { // they store it as they do a failed one
		c.w.seen.update(name, func(m *fate) { m.failures += mixedQuick })
	}
	return err
}

// isHeld reports whether err is a wait, and so no excuse for a changed order.
func isHeld(err error) bool { return requests.IsRateLimited(err) || errors.Is(err, requests.ErrHeld) }
