package shop

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptrace"
	"syscall"
	"time"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/handler"
)

// provider is the client of a simulated HTTP service. It opens no connection.
type provider struct {
	host   string
	client *http.Client
	gate   *breaker.Breaker
}

func (s *Shop) provider(host string) *provider {
	transport := httpbreaker.New(httpbreaker.Config{
		Base: network{s}, Logger: s.logger,
		Breaker: breaker.Config{OpenFor: time.Second, OpenMax: 2 * time.Second, RefusedFor: 2 * time.Second},
	})
	return &provider{host: host, client: transport.Client(), gate: transport.Breaker(host)}
}

func (p *provider) post(ctx context.Context, path string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+p.host+path, http.NoBody)
	if err != nil {
		return err
	}
	resp, err := p.client.Do(req)
	if err != nil {
		return err
	}
	if err := httpbreaker.Check(resp); err != nil {
		return err
	}
	return resp.Body.Close()
}

// network answers for both providers.
type network struct{ shop *Shop }

func (n network) RoundTrip(req *http.Request) (*http.Response, error) {
	// The breaker's transport learns from the trace whether a request was sent.
	trace := httptrace.ContextClientTrace(req.Context())
	if trace != nil && trace.GetConn != nil {
		trace.GetConn(req.Host)
	}
	resp := &http.Response{StatusCode: http.StatusCreated, Header: http.Header{}, Body: http.NoBody, Request: req}
	switch invoices := req.Host == "invoices.example"; {
	case !invoices && n.shop.IsBroken(OldKey):
		resp.StatusCode = http.StatusUnauthorized
	case invoices && n.shop.IsBroken(Outage):
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
	case invoices && n.shop.resets.Add(-1) >= 0:
		if trace != nil && trace.GotConn != nil {
			trace.GotConn(httptrace.GotConnInfo{})
		}
		return nil, &net.OpError{Op: "read", Net: "tcp", Err: syscall.ECONNRESET}
	}
	return resp, nil
}

// broker is the publisher of the relay.
type broker struct{ shop *Shop }

func (b broker) Publish(_ context.Context, msgs []*handler.Message) []error {
	errs := make([]error, len(msgs))
	for i := range msgs {
		if b.shop.IsBroken(NoBroker) {
			errs[i] = handler.Unavailable(errors.New("dial kafka.example:9092: connection refused"))
		} else if b.shop.oversized.Add(-1) >= 0 {
			errs[i] = handler.Permanent(errors.New("record of 1,200,000 bytes, the topic takes 1,048,588"))
		}
	}
	return errs
}
