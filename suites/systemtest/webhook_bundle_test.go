package systemtest_test

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/transports/webhook"
)

const stripeSecret = "whsec_example_not_a_real_secret"

// endpoint is a webhook handler behind a real server, and a provider that calls it.
type endpoint struct {
	hook   *webhook.Handler
	preset webhook.Preset
	url    string
	client *http.Client
}

func (b *testBundle) endpoint(t *testing.T, in webhook.Storer, preset webhook.Preset, cfg webhook.Config) *endpoint {
	t.Helper()
	cfg.Logger = b.logger()
	hook, err := webhook.NewHandler(in, preset, cfg)
	require.NoError(t, err)
	server := httptest.NewServer(hook)
	t.Cleanup(server.Close)
	client := &http.Client{Timeout: waitTimeout, Transport: &http.Transport{}}
	t.Cleanup(client.CloseIdleConnections)
	return &endpoint{hook: hook, preset: preset, url: server.URL, client: client}
}

// send delivers a callback once.
func (e *endpoint) send(t *testing.T, body []byte, headers map[string]string) (*http.Response, error) {
	t.Helper()
	r, err := http.NewRequest(http.MethodPost, e.url, bytes.NewReader(body))
	require.NoError(t, err)
	r.Header.Set("Content-Type", "application/json")
	for name, value := range headers {
		r.Header.Set(name, value)
	}
	require.NoError(t, e.preset.Sign(r, time.Now()))
	response, err := e.client.Do(r)
	if err == nil {
		require.NoError(t, response.Body.Close())
	}
	return response, err
}

// status delivers a callback and returns the response status.
func (e *endpoint) status(t *testing.T, body []byte, headers map[string]string) int {
	t.Helper()
	response, err := e.send(t, body, headers)
	require.NoError(t, err)
	return response.StatusCode
}

// startWorker runs in.Work until the test ends.
func startWorker(t *testing.T, in *inbox.Inbox) {
	t.Helper()
	ctx, stop := context.WithCancel(context.WithoutCancel(t.Context()))
	done := make(chan error, 1)
	go func() { done <- in.Work(ctx) }()
	t.Cleanup(func() {
		stop()
		require.NoError(t, <-done)
	})
}

func stripeEvent(id string, pending int) []byte {
	return fmt.Appendf(nil, `{"id":%q,"object":"event","type":"charge.succeeded","created":1700000000,"pending_webhooks":%d,"data":{"object":{"id":"ch_%s"}}}`, id, pending, id)
}
