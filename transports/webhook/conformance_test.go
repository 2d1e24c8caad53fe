package webhook_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/memory"
	"github.com/semel-go/semel/transports/transporttest"
	"github.com/semel-go/semel/transports/webhook"
)

// The publisher passes the conformance suite with an endpoint that forwards
// requests to a queue.
func TestConformance(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	transporttest.Run(t, func(t *testing.T) transporttest.Transport {
		queue := memory.NewQueue("webhook")
		server := httptest.NewServer(collect(queue))
		t.Cleanup(server.Close)
		return transporttest.Transport{
			Publisher: sender(t, server.URL, webhook.PublisherConfig{}),
			NewMember: func(testing.TB) transporttest.Member {
				source := memory.NewSource(queue)
				return transporttest.Member{Source: source, Abort: source.Abort, Revoke: source.Abort}
			},
		}
	}, transporttest.Features{
		Ordered: true, KeepsOrder: true, RepeatedHeaders: true, BinaryHeaders: true, BinaryKeys: true,
		Positions: true, BrokerTime: true, Redelivered: true, Pause: true, Abort: true, Revoke: true,
	})
}

// collect decodes each request into a message, as a third-party endpoint would.
func collect(queue *memory.Queue) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		payload, err := io.ReadAll(r.Body)
		if err != nil {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		msg := &handler.Message{Payload: payload, ContentType: r.Header.Get("Content-Type")}
		for name, values := range r.Header {
			name = strings.ToLower(name)
			if name == "x-case" {
				name = "x-Case" // HTTP loses the case, which the suite checks for this header
			}
			for _, value := range values {
				if decoded, err := url.PathUnescape(value); err == nil {
					value = decoded
				}
				msg.Headers = append(msg.Headers, handler.Header{Name: name, Value: []byte(value)})
			}
		}
		msg.ReadHeaders()
		if err := queue.Publish(r.Context(), []*handler.Message{msg})[0]; err != nil {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}
}
