// Package jetstream_test runs transports/jetstream on the real nats-server, alone and with the inbox and the relay.
package jetstream_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/transports/jetstream"
	"github.com/semel-go/semel/transports/transporttest"
)

const (
	subject = "orders.events"

	// ackWait is a lease that tests wait out. An hour is one that they do not.
	ackWait = 2 * time.Second

	pollDelay = 50 * time.Millisecond
)

var errReturned = errors.New("returned")

func TestMain(m *testing.M) {
	victimRole.Main(victim)
	slog.SetDefault(slog.New(slog.DiscardHandler))
	testkit.VerifyTestMain(withServerProgram{m})
}

// withServerProgram builds the server before the tests, and removes it afterwards.
type withServerProgram struct{ *testing.M }

func (m withServerProgram) Run() int {
	dir, err := os.MkdirTemp("", "nats")
	if err != nil {
		log.Print(err)
		return 1
	}
	defer func() { _ = os.RemoveAll(dir) }()
	serverProgram = filepath.Join(dir, "server")
	if out, err := exec.Command("go", "build", "-buildvcs=false", "-o", serverProgram, "./server").CombinedOutput(); err != nil {
		log.Printf("build nats-server: %v\n%s", err, out)
		return 1
	}
	return m.M.Run()
}

func sourceConfig(url string) jetstream.SourceConfig {
	return jetstream.SourceConfig{URL: url, Stream: "orders", Consumer: "shipping"}
}

func (b *broker) source(options ...nats.Option) *jetstream.Source {
	return jetstream.NewSource(sourceConfig(b.url), append([]nats.Option{reconnectSoon()}, options...)...)
}

func (b *broker) publisher(t *testing.T, options ...nats.Option) *jetstream.Publisher {
	return newPublisher(t, jetstream.PublisherConfig{URL: b.url, Subject: subject}, options...)
}

func newPublisher(t *testing.T, config jetstream.PublisherConfig, options ...nats.Option) *jetstream.Publisher {
	p := jetstream.NewPublisher(config, append([]nats.Option{reconnectSoon(), nats.Timeout(testkit.Timeout)}, options...)...)
	t.Cleanup(func() { require.NoError(t, p.Close()) })
	return p
}

func (b *broker) publish(t *testing.T, msgs ...*handler.Message) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	p := b.publisher(t)
	require.NoError(t, errors.Join(append(p.Publish(ctx, msgs), p.Close())...))
}

func event(n int) *handler.Message {
	return &handler.Message{ID: fmt.Sprint("evt_", n), Payload: []byte("{}")}
}

// consume runs source until the test calls stop, or ends.
func consume(t *testing.T, source *jetstream.Source) (sink *transporttest.Sink, stop func()) {
	sink = transporttest.NewSink(transporttest.SinkConfig{})
	return sink, consumeInto(t, source, sink, sink)
}

// consumeInto is like consume. front passes its deliveries on to sink.
func consumeInto(t *testing.T, source *jetstream.Source, front handler.Sink, sink *transporttest.Sink) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- source.Run(ctx, front) }()
	stop = sync.OnceFunc(func() {
		cancel()
		for timeout := time.After(testkit.Timeout); ; {
			sink.ReturnAll(errReturned) // the source offers a message near MaxDeliver again
			select {
			case err := <-ended:
				if err != nil {
					t.Errorf("Run: %v", err)
				}
				return
			case <-timeout:
				t.Error("Run did not return")
				return
			case <-time.After(pollDelay):
			}
		}
	})
	t.Cleanup(stop)
	return stop
}

func await(t *testing.T, what string, reached func() bool) {
	t.Helper()
	testkit.AwaitEvery(t, what, testkit.Timeout, pollDelay, reached)
}
