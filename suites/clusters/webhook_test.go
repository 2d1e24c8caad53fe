package clusters_test

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/transports/webhook"
)

const webhookSecret = "whsec_ZXhhbXBsZSwgbm90IGEgcmVhbCBzZWNyZXQgYXQgYWxs"

// endpoint is a transport of webhooks. The relay plays the provider, and resends after a 503.
// It needs two consumers: one only receives, and the other only works. So the receiver
// learns nothing about the standby from a worker's commits.
type endpoint struct {
	url    string
	hook   atomic.Pointer[webhook.Handler]
	closed atomic.Bool

	mu sync.Mutex // guards refused

	// refused has the webhooks whose last answer was not 200, by the id of their record.
	refused map[dedup.ID]request
}

// request is a signed webhook.
type request struct {
	header http.Header
	body   []byte
}

func startEndpoint(t *testing.T) *endpoint {
	t.Helper()
	e := &endpoint{refused: map[dedup.ID]request{}}
	server := httptest.NewServer(e)
	t.Cleanup(server.Close)
	e.url = server.URL
	return e
}

func (e *endpoint) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil || e.hook.Load() == nil || e.closed.Load() {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	answer := e.receive(r.Context(), request{r.Header, body})
	maps.Copy(w.Header(), answer.Header())
	w.WriteHeader(answer.Code)
}

func (e *endpoint) receive(ctx context.Context, r request) *httptest.ResponseRecorder {
	post, answer := httptest.NewRequestWithContext(ctx, http.MethodPost, e.url, bytes.NewReader(r.body)), httptest.NewRecorder()
	post.Header = r.header
	e.hook.Load().ServeHTTP(answer, post)

	id := dedup.MessageID("standard:" + r.header.Get("Webhook-Id"))
	e.mu.Lock()
	defer e.mu.Unlock()
	delete(e.refused, id)
	if answer.Code != http.StatusOK {
		e.refused[id] = r
	}
	return answer
}

// refusedAmong returns a refused webhook that has one of the records.
func (e *endpoint) refusedAmong(records []dedup.ID) (request, bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, id := range records {
		if r, refused := e.refused[id]; refused {
			return r, true
		}
	}
	return request{}, false
}

func (e *endpoint) publisher(t *testing.T, _ *slog.Logger) handler.Publisher {
	t.Helper()
	publisher, err := webhook.NewPublisher(e.url, webhookSecret, webhook.PublisherConfig{})
	require.NoError(t, err)
	t.Cleanup(publisher.CloseIdleConnections)
	return publisher
}

func (e *endpoint) consume(ctx context.Context, in *inbox.Inbox, log *slog.Logger) error {
	hook, err := newHook(in, log)
	if err != nil {
		return err
	}
	if !e.hook.CompareAndSwap(nil, hook) {
		return in.Work(ctx)
	}
	<-ctx.Done()
	return nil
}

// workingEndpoint is an endpoint whose newest consumer both receives and works, as a usual service does.
type workingEndpoint struct{ *endpoint }

func (e workingEndpoint) consume(ctx context.Context, in *inbox.Inbox, log *slog.Logger) error {
	hook, err := newHook(in, log)
	if err != nil {
		return err
	}
	e.hook.Store(hook)
	e.closed.Store(false)
	return in.Work(ctx)
}

// close refuses all webhooks until the next consumer starts.
func (e workingEndpoint) close() { e.closed.Store(true) }

func newHook(in *inbox.Inbox, log *slog.Logger) (*webhook.Handler, error) {
	// As with the defaults, the answer is due before the COMMIT gives up.
	config := webhook.Config{Key: accountOf, Timeout: 1500 * time.Millisecond, RetryAfter: time.Second, Logger: log}
	return webhook.NewHandler(in, webhook.StandardWebhooks(webhookSecret), config)
}

func accountOf(msg *handler.Message) []byte {
	var event changed
	if err := json.Unmarshal(msg.Payload, &event); err != nil {
		return nil
	}
	return []byte(strconv.Itoa(event.Account))
}
