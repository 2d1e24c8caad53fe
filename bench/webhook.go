package main

import (
	"context"
	_ "embed"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/transports/webhook"
)

const (
	// callers is the number of the provider's concurrent connections.
	callers = 8

	webhookSecret = "whsec_example_not_a_real_secret"

	// chargeID is the id of the charge in stripeEvent.
	chargeID     = chargePrefix + "ptgUzEjfebzJ6sZWdoHIxrXl"
	chargePrefix = "ch_"
)

// stripeEvent has the size of a typical charge event. The text ID is a
// placeholder for its id.
//
//go:embed webhook_event.json
var stripeEvent string

// webhookStore compares how fast signed callbacks are received over HTTP and stored.
func (b *bench) webhookStore(ctx context.Context) (result, error) {
	bare, ours, done, err := webhookServers(ctx)
	if err != nil {
		return result{}, err
	}
	defer done()
	called := func(name string, e *endpoint) side {
		return side{name, func(ctx context.Context) (float64, error) {
			if err := e.empty(ctx); err != nil {
				return 0, err
			}
			return rate(ctx, callers, b.round, fresh, e.call)
		}}
	}
	r, err := b.pairs(ctx, called("semel", ours), called("handwritten", bare))
	r.details = append(r.details, fmt.Sprintf("%d connections, events of %d bytes", callers, len(stripeEvent)))
	return r, err
}

// webhookLatency measures how much later Semel responds than the baseline.
func (b *bench) webhookLatency(ctx context.Context) (result, error) {
	bare, ours, done, err := webhookServers(ctx)
	if err != nil {
		return result{}, err
	}
	defer done()
	called := func(name string, e *endpoint) side {
		return side{name, func(ctx context.Context) (float64, error) {
			if err := e.empty(ctx); err != nil {
				return 0, err
			}
			var times stopwatch
			if err := paced(ctx, b.round, latencyPace, times.timing(e.call)); err != nil {
				return 0, err
			}
			return times.p99()
		}}
	}
	r, err := b.compare(ctx, difference("%.2f ms"), called("semel", ours), called("handwritten", bare))
	r.details = append(r.details, fmt.Sprintf("p99 at %d callbacks/s of %d bytes", time.Second/latencyPace, len(stripeEvent)))
	return r, err
}

// webhookServers starts and warms up both servers, on the same pool.
func webhookServers(ctx context.Context) (bare, ours *endpoint, done func(), err error) {
	db, err := newDatabase(ctx, workers)
	if err != nil {
		return nil, nil, nil, err
	}
	semel, err := db.semelReceiver(bookCharge, storeFirst)
	if err != nil {
		db.drop()
		return nil, nil, nil, err
	}
	ours = &endpoint{empty: func(ctx context.Context) error { return db.exec(ctx, `TRUNCATE inbox_messages, processed_messages`) }}
	bare = &endpoint{empty: func(ctx context.Context) error { return db.exec(ctx, `TRUNCATE callbacks`) }}
	done = func() {
		ours.close()
		bare.close()
		db.drop()
	}
	for _, e := range []struct {
		*endpoint
		handler http.Handler
	}{{ours, semel.hook}, {bare, db.handwrittenReceiver(bookCharge).hook}} {
		if err == nil {
			err = e.start(webhook.Stripe(webhookSecret), e.handler)
		}
		if err == nil {
			_, err = rate(ctx, callers, time.Second, fresh, e.call)
		}
	}
	if err != nil {
		done()
		return nil, nil, nil, fmt.Errorf("start and warm up: %w", err)
	}
	return bare, ours, done, nil
}

// endpoint is a server on the loopback interface, with a client that calls it.
type endpoint struct {
	empty  func(context.Context) error
	preset webhook.Preset
	server *http.Server
	client *http.Client
	url    string
}

func (e *endpoint) start(preset webhook.Preset, h http.Handler) error {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	e.preset, e.url = preset, "http://"+listener.Addr().String()
	e.client = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 100}}
	e.server = &http.Server{Handler: h, ReadHeaderTimeout: time.Minute}
	go func() { _ = e.server.Serve(listener) }() // returns on close
	return nil
}

func (e *endpoint) close() {
	if e.server != nil {
		e.client.CloseIdleConnections()
		_ = e.server.Close()
	}
}

// eventOf returns an event with the message's id. The id of its charge, which is Semel's key, holds the message's
// account. A payload that is larger than the event becomes a field of the charge.
func eventOf(msg *handler.Message) string {
	charge := fmt.Sprintf(`%s%024s"`, chargePrefix, msg.Key)
	if len(msg.Payload) > len(stripeEvent) {
		charge += `, "lines": ` + string(msg.Payload)
	}
	event := strings.Replace(stripeEvent, "ID", "evt_"+msg.ID, 1)
	return strings.Replace(event, chargeID+`"`, charge, 1)
}

// call sends the message's event.
func (e *endpoint) call(ctx context.Context, msg *handler.Message) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, e.url, strings.NewReader(eventOf(msg)))
	if err != nil {
		return err
	}
	r.Header.Set("Content-Type", "application/json; charset=utf-8")
	if err := e.preset.Sign(r, time.Now()); err != nil {
		return err
	}
	response, err := e.client.Do(r)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	if _, err := io.Copy(io.Discard, response.Body); err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("callback %s was answered %s", msg.ID, response.Status)
	}
	return nil
}
