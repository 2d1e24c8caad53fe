package inboxmodel_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	simulator "github.com/semel-go/semel/internal/testkit/provider"
)

const (
	// carrierURL is never dialled, because the carrier is the transport's Base.
	carrierURL = "https://carrier.invalid"

	// Each account may begin tightRate requests in a second while one of them has its backlog, and else ampleRate.
	tightRate = 2
	ampleRate = 500
)

// carrier is a provider in memory that needs a token, and has no idempotency keys. So each request
// with an open outcome leaves an unknown call. It is safe for concurrent use.
type carrier struct {
	mu sync.Mutex // guards the fields below

	// revocations tells the current token from the earlier ones.
	revocations int

	// loginFailures counts the logins that will still fail.
	loginFailures int

	// bookings counts the accepted requests of each message.
	bookings map[string]int
}

// breakLogin revokes all tokens, and lets the next n logins fail.
func (c *carrier) breakLogin(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.revocations++
	c.loginFailures = n
}

func (c *carrier) logIn(context.Context, string) (httpbreaker.Token, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.loginFailures > 0 {
		c.loginFailures--
		return nil, errors.New("the login is down")
	}
	return simulator.Token{Value: fmt.Sprint(c.revocations)}, nil
}

// RoundTrip implements [http.RoundTripper].
func (c *carrier) RoundTrip(req *http.Request) (*http.Response, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if req.Header.Get("Authorization") != fmt.Sprint("Bearer ", c.revocations) {
		return &http.Response{StatusCode: http.StatusUnauthorized, Body: http.NoBody}, nil
	}
	c.bookings[req.Header.Get(nameHeader)]++
	return &http.Response{StatusCode: http.StatusCreated, Body: http.NoBody}, nil
}

func (c *carrier) bookingsOf(name string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.bookings[name]
}

// carrierCall returns the Prepare function that books each message at the carrier.
func (r *replica) carrierCall(logger *slog.Logger) (func(context.Context, *handler.Message) error, error) {
	book, err := calls.New(r.pool, calls.Config{Schema: r.w.Schema, Logger: logger})
	if err != nil {
		return nil, err
	}
	client := httpbreaker.New(httpbreaker.Config{
		Base:       &r.w.carrier,
		Name:       func(req *http.Request) string { return req.Header.Get("Account") },
		MaxRate:    book.Rate(r.w.maxRate, time.Second),
		Login:      r.w.carrier.logIn,
		TokenHosts: []string{carrierURL},
		Logger:     logger,
	}).Client()
	return func(ctx context.Context, msg *handler.Message) error {
		_, err := book.Do(ctx, msg, "book", func(ctx context.Context, _ string) ([]byte, error) {
			req, err := http.NewRequestWithContext(ctx, http.MethodPost, carrierURL, nil)
			if err != nil {
				return nil, err
			}
			req.Header.Set("Account", r.w.accountOf(string(msg.Key)))
			req.Header.Set(nameHeader, nameOf(msg))
			resp, err := client.Do(req)
			if err != nil {
				return nil, err
			}
			return nil, errors.Join(httpbreaker.Check(resp), resp.Body.Close())
		}, calls.Options{KeyTTL: calls.NoKeys})
		return err
	}, nil
}

// accountOf gives all troubled keys one account. While the login fails, all keys have one account, so
// that its breaker opens.
func (w *progressWorld) accountOf(key string) string {
	if w.troubleOf(key) != nil || w.History.Settings.has(noOperator) {
		return "busy"
	}
	return "account " + key
}

// raiseRate deploys ampleRate. Under tightRate, the backlog would take minutes.
func (w *progressWorld) raiseRate(ctx context.Context) error {
	if w.maxRate == ampleRate {
		return nil
	}
	w.maxRate = ampleRate
	for i := range w.replicas {
		if err := w.stop(i); err != nil {
			return err
		}
	}
	return w.startAll(ctx)
}
