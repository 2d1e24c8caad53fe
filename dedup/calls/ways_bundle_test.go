package calls_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/transports/memory"
)

// way is one way to call a provider.
type way struct {
	// usesDo puts Breaker.Do around each request of a plain client, in place of the client of httpbreaker.
	usesDo bool

	// flattens formats the error of a request with %v.
	flattens bool

	// usesProcess passes the message to Process, in place of a source.
	usesProcess bool
}

func allWays() (ways []way) {
	for i := range 8 {
		ways = append(ways, way{usesDo: i&4 != 0, flattens: i&2 != 0, usesProcess: i&1 != 0})
	}
	return ways
}

func (w way) String() string {
	name := func(is bool, yes, no string) string { return map[bool]string{true: yes, false: no}[is] }
	return name(w.usesDo, "Do", "HTTP") + name(w.flattens, "Flattened", "Wrapped") + name(w.usesProcess, "Process", "Source")
}

// fault is the trouble that the last request of a call meets. A positive one is the status of an answer.
type fault int

const (
	refusedConnection fault = -iota - 1
	openBreaker
	lostAnswer
	lateTimeout     // the provider does the work, and its gateway answers 504
	refusedAsATrial // a 401, while earlier refusals hold the breaker open
)

// caller is the code that sends the requests of a call.
type caller string

const (
	ownCode     caller = "OwnCode"
	forgetsKey  caller = "ForgetsKey"
	sdk         caller = "SDK"         // it has the SDKClient of httpbreaker, unless the way uses Breaker.Do
	retryingSDK caller = "RetryingSDK" // it also resends a failed request twice
)

func (f fault) String() string {
	if f > 0 {
		return fmt.Sprint(int(f))
	}
	return map[fault]string{
		refusedConnection: "RefusedConnection", openBreaker: "OpenBreaker", lostAnswer: "LostAnswer",
		lateTimeout: "LateTimeout", refusedAsATrial: "RefusedAsATrial",
	}[f]
}

// These stand in place of a method: a POST that HasEffect clears, an OAuth login, and a GET that creates an invoice.
const search, oauthLogin, workingGET = "SEARCH", "LOGIN", "SMS"

// faultyRequests is how many requests meet a fault: three that can open the breaker, and its first trial.
const faultyRequests = 4

// invoicer is a provider that creates an invoice for each POST, together with its client.
type invoicer struct {
	way     way
	caller  caller
	fault   fault
	methods []string
	url     string
	client  *http.Client
	breaker *breaker.Breaker

	faultsLeft atomic.Int64

	mu       sync.Mutex // guards the fields below
	invoices int
	keys     map[string]bool
}

func newInvoicer(t *testing.T, w way, c caller, f fault, methods []string) *invoicer {
	t.Helper()
	p := &invoicer{way: w, caller: c, fault: f, methods: methods, keys: map[string]bool{}}
	p.faultsLeft.Store(faultyRequests)
	server := httptest.NewServer(p)
	t.Cleanup(server.Close)
	base := &http.Transport{
		DisableKeepAlives: true, // net/http resends a request only on a reused connection
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			if address != server.Listener.Addr().String() {
				return nil, &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
			}
			return (&net.Dialer{}).DialContext(ctx, network, address)
		},
	}
	cfg := breaker.Config{OpenFor: 20 * time.Millisecond, OpenMax: 40 * time.Millisecond, RefusedFor: 20 * time.Millisecond}
	p.url, p.client, p.breaker = server.URL, &http.Client{Transport: base}, breaker.New("invoicer", cfg)
	var hasEffect func(*http.Request) bool
	if slices.Contains(methods, search) {
		hasEffect = func(r *http.Request) bool { return r.URL.RawQuery != search }
	}
	if !w.usesDo {
		transport := httpbreaker.New(httpbreaker.Config{
			Base: base, Breaker: cfg, Logger: slog.New(slog.DiscardHandler), RequestTimeout: -1,
			Name: func(*http.Request) string { return "invoicer" }, HasEffect: hasEffect,
		})
		p.client, p.breaker = transport.Client(), transport.Breaker("invoicer")
		if c == sdk || c == retryingSDK {
			p.client = transport.SDKClient()
		}
	}
	return p
}

func (p *invoicer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	isFaulty := r.URL.Path == "/faulty"
	if isFaulty && p.fault == refusedAsATrial {
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	if isFaulty && p.fault > 0 {
		if p.fault == http.StatusTooManyRequests {
			w.Header().Set("Retry-After", "0")
		}
		w.WriteHeader(int(p.fault))
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if key := r.Header.Get("Idempotency-Key"); (r.URL.RawQuery == http.MethodPost || r.URL.RawQuery == workingGET) && (key == "" || !p.keys[key]) {
		p.keys[key] = true
		p.invoices++
	}
	if isFaulty && p.fault == lateTimeout {
		w.WriteHeader(http.StatusGatewayTimeout)
	} else if isFaulty {
		panic(http.ErrAbortHandler) // closes the connection without an answer
	}
}

// call sends the requests in turn, until one fails. An empty key is not sent.
func (p *invoicer) call(ctx context.Context, key string) error {
	for i, method := range p.methods {
		send := func() error {
			return p.request(ctx, method, key, i == len(p.methods)-1 && p.faultsLeft.Add(-1) >= 0)
		}
		err := send()
		for retries := 0; p.caller == retryingSDK && retries < 2 && err != nil && ctx.Err() == nil; retries++ {
			err = send()
		}
		switch {
		case err != nil && p.way.flattens:
			return errors.New("sdk: " + err.Error())
		case err != nil:
			return fmt.Errorf("sdk: %w", err)
		}
	}
	return nil
}

func (p *invoicer) request(ctx context.Context, method, key string, isFaulty bool) error {
	url := p.url
	switch {
	case !isFaulty:
	case p.fault == refusedConnection:
		url = "http://refuses.invalid"
	case p.fault == openBreaker:
		p.faultsLeft.Store(0)
		defer holdOpen(p.breaker).Abort()
	case p.fault == refusedAsATrial:
		openByRefusals(p.breaker)
		fallthrough
	default:
		url += "/faulty"
	}
	send := func(ctx context.Context) error {
		req, err := newRequest(ctx, method, url, key)
		if err != nil {
			return err
		}
		resp, err := p.client.Do(req)
		if p.way.usesDo && errors.Is(err, syscall.ECONNREFUSED) {
			return calls.NotSent(err)
		}
		if err != nil {
			return err
		}
		defer func() { _ = resp.Body.Close() }()
		if (p.caller == sdk || p.caller == retryingSDK) && !p.way.usesDo && resp.StatusCode != http.StatusOK {
			return errors.New(resp.Status) // an SDK does not know Check
		}
		return httpbreaker.Check(resp)
	}
	if p.way.usesDo {
		return p.breaker.Do(ctx, send)
	}
	return send(ctx)
}

// newRequest returns a request of a kind, which is a method or stands for one. Its query names that kind.
func newRequest(ctx context.Context, kind, url, key string) (*http.Request, error) {
	method, body := http.MethodPost, ""
	switch kind {
	case http.MethodGet, workingGET:
		method = http.MethodGet
	case oauthLogin:
		body = "grant_type=client_credentials"
	}
	req, err := http.NewRequestWithContext(ctx, method, url+"?"+kind, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if kind == http.MethodPost && key != "" {
		req.Header.Set("Idempotency-Key", key)
	}
	return req, nil
}

// holdOpen opens b and begins its trial. Until that call ends, b rejects all others, however slow the machine is.
func holdOpen(b *breaker.Breaker) *breaker.Call {
	for {
		call, err := b.Start()
		switch {
		case err != nil:
			time.Sleep(b.RetryIn())
		case call.Trial():
			return call
		default:
			_ = call.Done(context.Background(), errReset)
		}
	}
}

// openByRefusals opens b as the calls of other messages do if the API key has expired. It returns when a trial is due.
func openByRefusals(b *breaker.Breaker) {
	for b.State() == breaker.Closed {
		if call, err := b.Start(); err == nil {
			_ = call.Done(context.Background(), breaker.Refused(errors.New("status 401")))
		}
	}
	time.Sleep(b.RetryIn())
}

// verdict is the end of one message: the attempts that it has used, and the reason of its dead letter, if any.
type verdict struct {
	// invoices are counted after an operator has replayed the letter without asking the provider.
	invoices int
	attempts int
	letter   dlq.Reason
}

// play runs one message until it has its effect or its dead letter.
func (p *invoicer) play(t *testing.T, b *inboxkit.Bundle, hasKeys bool) (v verdict) {
	t.Helper()
	quiet, consumer := slog.New(slog.DiscardHandler), p.way.String()
	ledger, err := calls.New(b.Pool, calls.Config{Schema: b.Schema, Logger: quiet})
	require.NoError(t, err)
	o := calls.Options{KeyTTL: hour, Timeout: time.Minute}
	if !hasKeys {
		o.KeyTTL = calls.NoKeys
	}
	var attempt atomic.Int64
	in := b.InboxOn(t, b.Pool, consumer, inboxkit.Effect, inbox.Config{
		Workers: 1, QuickAttempts: 20,
		Prepare: func(ctx context.Context, msg *handler.Message) error {
			attempt.Store(int64(handler.CauseFrom(ctx).Attempt))
			_, err := ledger.Do(ctx, msg, step, func(ctx context.Context, key string) ([]byte, error) {
				if !hasKeys || p.caller == forgetsKey {
					key = ""
				}
				return nil, p.call(ctx, key)
			}, o)
			return err
		},
	})

	p.deliver(t, in, inboxkit.Message(consumer))
	testkit.Await(t, "an effect or a dead letter", func() bool { return in.Stats().Processed+in.Stats().Dead > 0 })

	v.attempts = int(attempt.Load()) - 1
	for _, letter := range b.Letters(t) {
		if letter.Consumer == consumer {
			v.attempts, v.letter = letter.Attempts, letter.Reason
			p.faultsLeft.Store(0)
			testkit.Await(t, "a replay", func() bool {
				_, err := in.Replay(t.Context(), letter.ID)
				return !errors.As(err, new(*inbox.DependencyError))
			})
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	v.invoices = p.invoices
	return v
}

func (p *invoicer) deliver(t *testing.T, in *inbox.Inbox, msg *handler.Message) {
	t.Helper()
	if !p.way.usesProcess {
		queue := memory.NewQueue("invoices")
		require.NoError(t, errors.Join(queue.Publish(t.Context(), []*handler.Message{msg})...))
		inboxkit.Runs(t, in, memory.NewSource(queue))
		return
	}
	inboxkit.Works(t, in)
	testkit.Await(t, "an outcome of Process", func() bool {
		_, err := in.Process(t.Context(), msg)
		if err != nil {
			require.ErrorAs(t, err, new(*inbox.DependencyError))
		}
		return err == nil
	})
}
