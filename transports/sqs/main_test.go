package sqs_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/transports/sqs"
	"github.com/semel-go/semel/transports/sqs/internal/sqstest"
	"github.com/semel-go/semel/transports/transporttest"
)

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m, // idle connections belong to the client
		goleak.IgnoreAnyFunction("net/http.(*persistConn).readLoop"), goleak.IgnoreAnyFunction("net/http.(*persistConn).writeLoop"))
}

// hour is a visibility timeout that no test waits out.
const hour = 3600

var errReturned = errors.New("returned")

func newSource(config sqs.SourceConfig, options ...sqstest.Option) *sqs.Source {
	config.WaitTime, config.Logger = cmp.Or(config.WaitTime, time.Second), cmp.Or(config.Logger, slog.New(slog.DiscardHandler))
	return sqs.NewSource(sqstest.Client(options...), config)
}

func newPublisher(queueURL string, options ...sqstest.Option) *sqs.Publisher {
	return sqs.NewPublisher(sqstest.Client(options...), sqs.PublisherConfig{QueueURL: queueURL})
}

// consume runs source until the test calls stop, or ends.
func consume(t *testing.T, source *sqs.Source) (sink *transporttest.Sink, stop func()) {
	t.Helper()
	sink = transporttest.NewSink(transporttest.SinkConfig{})
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- source.Run(ctx, sink) }()
	stop = sync.OnceFunc(func() {
		cancel()
		sink.ReturnAll(errReturned)
		select {
		case err := <-ended:
			if err != nil {
				t.Errorf("Run: %v", err)
			}
		case <-time.After(time.Minute):
			t.Error("Run did not return")
		}
	})
	t.Cleanup(stop)
	return sink, stop
}

func publish(t *testing.T, q *sqstest.Queue, msgs ...*handler.Message) {
	t.Helper()
	require.NoError(t, errors.Join(newPublisher(q.URL).Publish(t.Context(), msgs)...))
}

func numbered(n int) (msgs []*handler.Message) {
	for i := range n {
		msgs = append(msgs, &handler.Message{ID: fmt.Sprint("evt_", i), Payload: []byte("{}")})
	}
	return msgs
}

func await(t *testing.T, what string, reached func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !reached(); time.Sleep(50 * time.Millisecond) {
		require.True(t, time.Now().Before(deadline), "waited a minute for %s", what)
	}
}

func always(string) bool { return true }

// logBuffer collects a source's log. It is safe for concurrent use.
type logBuffer struct {
	mu   sync.Mutex // guards text
	text strings.Builder
}

func (l *logBuffer) logger() *slog.Logger { return slog.New(slog.NewTextHandler(l, nil)) }

func (l *logBuffer) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(line)
}

func (l *logBuffer) count(part string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Count(l.text.String(), part)
}
