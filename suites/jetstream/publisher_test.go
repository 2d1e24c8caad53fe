package jetstream_test

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	natsjs "github.com/nats-io/nats.go/jetstream"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/transports/jetstream"
)

// bySource returns a publisher that takes a message's Source for its subject.
func (b *broker) bySource(t *testing.T) *jetstream.Publisher {
	return newPublisher(t, jetstream.PublisherConfig{URL: b.url, SubjectOf: func(msg *handler.Message) string { return msg.Source }})
}

func (b *broker) limitStream(t *testing.T, limit func(*natsjs.StreamConfig)) {
	config := b.stream(t).Config
	limit(&config)
	_, err := b.admin.UpdateStream(t.Context(), config)
	require.NoError(t, err)
}

func markOf(err error) string {
	switch {
	case err == nil:
		return "confirmed"
	case handler.IsPermanent(err):
		return "permanent"
	case handler.IsBrokerDown(err):
		return "broker down"
	case handler.IsUnavailable(err):
		return "unavailable"
	}
	return "unmarked"
}

func TestPublisher_MarksOfMessages(t *testing.T) {
	t.Parallel()

	long := func(n int) []byte { return bytes.Repeat([]byte("x"), n) }
	tests := []struct {
		name, want string
		msg        *handler.Message
	}{
		{name: "Nil", want: "permanent"},
		{name: "NoSubject", want: "permanent", msg: &handler.Message{}},
		{name: "Space", want: "permanent", msg: &handler.Message{Source: "orders.a b"}},
		{name: "Wildcard", want: "permanent", msg: &handler.Message{Source: "orders.*"}},
		{name: "ServersAPI", want: "permanent", msg: &handler.Message{Source: "$JS.API.INFO"}},
		{name: "LongestSubject", want: "confirmed", msg: &handler.Message{Source: "orders." + strings.Repeat("s", 2_993)}},
		{name: "LongSubject", want: "permanent", msg: &handler.Message{Source: "orders." + strings.Repeat("s", 5_000)}},
		{name: "AboveTheStreamsSize", want: "permanent", msg: &handler.Message{Source: subject, Payload: long(200_000)}},
		{name: "LargeHeaders", want: "permanent", msg: &handler.Message{Source: subject, Key: long(70_000)}},
		{name: "NoStream", want: "unavailable", msg: &handler.Message{Source: "invoices.sent"}},
	}
	b := newBroker(t, natsjs.ConsumerConfig{})
	b.limitStream(t, func(c *natsjs.StreamConfig) { c.MaxMsgSize = 100_000 })
	publisher := b.bySource(t)
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			err := publisher.Publish(t.Context(), []*handler.Message{tt.msg})[0]

			require.Equal(t, tt.want, markOf(err), err)
		})
	}
}

func TestPublisher_MarksOfTheBroker(t *testing.T) {
	t.Parallel()

	b := newBroker(t, natsjs.ConsumerConfig{}, users("invoices.>"))
	b.limitStream(t, func(c *natsjs.StreamConfig) { c.MaxMsgs, c.Discard = 1, natsjs.DiscardNew })
	b.publish(t, event(1))
	publish := func(p *jetstream.Publisher) error {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		return p.Publish(ctx, []*handler.Message{event(2)})[0]
	}

	require.Equal(t, "unavailable", markOf(publish(b.publisher(t))), "a full stream")
	require.Equal(t, "broker down", markOf(publish(newPublisher(t, jetstream.PublisherConfig{URL: b.url, Subject: "invoices.sent"}))), "no stream")

	forbidden := publish(b.publisher(t, nats.UserInfo("app", "secret")))
	require.Equal(t, "unavailable", markOf(forbidden))
	require.ErrorIs(t, forbidden, nats.ErrPermissionViolation)

	closed := b.publisher(t)
	require.NoError(t, closed.Close())
	require.Equal(t, "broker down", markOf(publish(closed)), "after Close")
}

// A server stopped reading. The client's write then blocked Publish and Close for a minute.
func TestPublisher_SilentServer(t *testing.T) {
	t.Parallel()

	b := newBroker(t, natsjs.ConsumerConfig{})
	publisher := b.publisher(t, nats.Timeout(nats.DefaultTimeout))
	retry(t, func(ctx context.Context) error { return publisher.Publish(ctx, []*handler.Message{event(1)})[0] })
	msgs := slices.Repeat([]*handler.Message{{Payload: make([]byte, 500_000)}}, 60) // more than the sockets buffer
	b.servers[0].clients.Pause()
	defer b.servers[0].clients.Cut()

	var (
		results []error
		isDone  atomic.Bool
	)
	go func() {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		results = publisher.Publish(ctx, msgs)
		isDone.Store(publisher.Close() == nil)
	}()

	testkit.AwaitWithin(t, "the end of Publish and Close", nats.DefaultFlusherTimeout*3/4, isDone.Load)
	for _, err := range results {
		require.Contains(t, []string{"unavailable", "broker down"}, markOf(err), err)
	}
}

func TestPublisher_FailureStopsItsKey(t *testing.T) {
	t.Parallel()

	b := newBroker(t, natsjs.ConsumerConfig{})

	results := b.bySource(t).Publish(t.Context(), []*handler.Message{
		{ID: "a1", Key: []byte("a"), Source: "invoices.sent"},
		{ID: "b1", Key: []byte("b"), Source: subject},
		{ID: "a2", Key: []byte("a"), Source: subject},
	})

	require.Error(t, results[0])
	require.NoError(t, results[1])
	require.ErrorContains(t, results[2], "an earlier message with the same key failed")
	require.EqualValues(t, 1, b.stream(t).State.Msgs)
}

// A stream drops each repeat of Nats-Msg-Id, whatever its subject. It must drop only a relay's retry.
func TestPublisher_DuplicateWindow(t *testing.T) {
	t.Parallel()

	b := newBroker(t, natsjs.ConsumerConfig{})
	retried := event(1)
	retried.Headers = handler.Headers{{Name: "publish-attempt", Value: []byte("2")}}

	b.publish(t, event(1), retried)
	require.EqualValues(t, 1, b.stream(t).State.Msgs)

	other := newPublisher(t, jetstream.PublisherConfig{URL: b.url, Subject: "orders.other"})
	require.NoError(t, other.Publish(t.Context(), []*handler.Message{event(1)})[0])
	require.EqualValues(t, 2, b.stream(t).State.Msgs)
}

// A full stream in a cluster of nats-server 2.10 refuses a message, and answers its retry as a duplicate with the
// sequence number 0. That is no confirmation, unlike the duplicate of a stored message. A subscriber stands in
// for such a stream.
func TestPublisher_DuplicateThatWasNotStored(t *testing.T) {
	t.Parallel()

	b := newBroker(t, natsjs.ConsumerConfig{})
	conn := b.admin.Conn()
	_, err := conn.Subscribe("standin.*", func(msg *nats.Msg) {
		_ = msg.Respond([]byte(`{"stream": "standin", "duplicate": true, "seq": ` + strings.TrimPrefix(msg.Subject, "standin.") + `}`))
	})
	require.NoError(t, err)
	require.NoError(t, conn.Flush())

	errs := b.bySource(t).Publish(t.Context(), []*handler.Message{{ID: "a", Source: "standin.0"}, {ID: "b", Source: "standin.7"}})

	require.Equal(t, "unavailable", markOf(errs[0]))
	require.ErrorContains(t, errs[0], "has not stored the message")
	require.NoError(t, errs[1])
}
