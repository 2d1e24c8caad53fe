package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/textproto"
	"strings"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	simulator "github.com/semel-go/semel/internal/testkit/provider"
	"github.com/semel-go/semel/suites/chaos/wire"
)

// The handler of a typed call is opaque. So its crash points lie in a tracer and in the HTTP transport.

// callTracer reports the beginning and the end of each typed call.
type callTracer struct{ trap *trap }

// StartStep implements [inbox.Tracer].
func (t callTracer) StartStep(ctx context.Context, s inbox.Step) (context.Context, func(handler.Outcome, error)) {
	if s.Kind != inbox.StepPrepare {
		return ctx, func(handler.Outcome, error) {}
	}
	n := wire.CopyOf(s.Message)
	t.trap.report(wire.Delivered, n)
	return ctx, func(_ handler.Outcome, err error) { t.trap.callEnded(n, err) }
}

// trappedTransport passes the crash points of each request that makes an invoice, and cancels some orders there.
type trappedTransport struct {
	base   http.RoundTripper
	orders orders
	trap   *trap
}

// RoundTrip implements [http.RoundTripper].
func (t *trappedTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.Method != http.MethodPost || !strings.HasSuffix(req.URL.Path, "/invoices") {
		return t.base.RoundTrip(req)
	}
	ctx := req.Context()
	d := deliveryOf(ctx)
	req = req.Clone(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{Got1xxResponse: func(int, textproto.MIMEHeader) error {
		t.orders.cancelSomeDuringCall(ctx, d.n, d.number)
		t.trap.pass(wire.AfterSend)
		return nil
	}}))
	req.Header.Set("Prefer", "processing")

	resp, err := t.base.RoundTrip(req)
	if err != nil || resp.StatusCode != http.StatusCreated {
		return resp, err
	}
	if err := checkReceipt(resp, d.number); err != nil {
		return nil, err
	}
	t.trap.pass(wire.AfterAnswer)
	t.orders.cancelSomeAfterCall(ctx, d.n, d.number)
	return resp, nil
}

// checkReceipt refuses the receipt of another invoice. If the simulator responds twice, net/http can take
// the second response for that of the next request on its connection.
func checkReceipt(resp *http.Response, number string) error {
	body, err := io.ReadAll(resp.Body)
	if err := errors.Join(err, resp.Body.Close()); err != nil {
		return err
	}
	var receipt simulator.Receipt
	if json.Unmarshal(body, &receipt) != nil || receipt.Number != number {
		return simulator.ErrNotOurs
	}
	resp.Body = io.NopCloser(bytes.NewReader(body))
	return nil
}
