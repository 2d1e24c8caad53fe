package kafka_test

import (
	"context"
	"errors"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/transports/kafka"
)

// publishUnanswered publishes msg, and ends the call when the broker has the request. The
// broker handles that request after a call of answer.
func (b *testBundle) publishUnanswered(t *testing.T, p *kafka.Publisher, msg *handler.Message) (answer func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	released := make(chan struct{})
	b.cluster.ControlKey(int16(kmsg.Produce), func(kmsg.Request) (kmsg.Response, error, bool) {
		if ctx.Err() == nil { // Only the first request waits.
			cancel()
			b.cluster.SleepControl(func() { <-released })
		}
		return nil, nil, false
	})
	answer = sync.OnceFunc(func() { close(released) })
	t.Cleanup(answer)
	require.ErrorIs(t, p.Publish(ctx, []*handler.Message{msg})[0], context.Canceled)
	return answer
}

func keyed(id, payload string) *handler.Message {
	return &handler.Message{ID: id, Key: []byte("order-1"), Payload: []byte(payload)}
}

// The broker confirms a record after its call has ended. The retry takes that
// confirmation instead of writing a copy, unless its content differs or an older record would follow it.
func TestPublisher_LateConfirmation(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name  string
		late  *handler.Message
		calls [][]*handler.Message
		want  []string
	}{
		{name: "Retry", late: keyed("1", "a"), calls: [][]*handler.Message{{keyed("1", "a"), keyed("2", "b")}}, want: []string{"a", "b"}},
		{name: "TakenOnce", late: keyed("1", "a"), calls: [][]*handler.Message{{keyed("1", "a")}, {keyed("1", "a")}}, want: []string{"a", "a"}},
		{name: "OtherPayload", late: keyed("1", "a"), calls: [][]*handler.Message{{keyed("1", "b")}}, want: []string{"a", "b"}},
		{name: "BehindACopy", late: keyed("2", "b"), calls: [][]*handler.Message{{keyed("1", "a"), keyed("2", "b")}}, want: []string{"b", "a", "b"}},
		// The copy of the older event came in a call of its own, and stayed the key's last record.
		{name: "BehindACopyOfAnotherCall", late: keyed("2", "b"), calls: [][]*handler.Message{{keyed("1", "a")}, {keyed("2", "b")}}, want: []string{"b", "a", "b"}},
		{name: "BehindAnotherKey", late: keyed("2", "b"), calls: [][]*handler.Message{{{ID: "1", Key: []byte("order-2"), Payload: []byte("a")}}, {keyed("2", "b")}}, want: []string{"b", "a"}},
		{name: "NoID", late: keyed("", "a"), calls: [][]*handler.Message{{keyed("", "a")}}, want: []string{"a", "a"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t, 1)
			p := kafka.NewPublisher(b.producer(t)).To(b.topic)
			answer := b.publishUnanswered(t, p, tt.late)
			answer()

			for _, msgs := range append(tt.calls, []*handler.Message{keyed("last", "last")}) {
				require.NoError(t, errors.Join(p.Publish(t.Context(), msgs)...))
			}

			var written []string
			for _, r := range b.consume(t, b.topic, len(tt.want)+1) {
				written = append(written, string(r.Value))
			}
			require.Equal(t, append(tt.want, "last"), written)
		})
	}
}

// An unanswered record is no confirmation, and does not delay a topic on another broker.
func TestPublisher_LateRecordDelaysOnlyItsKey(t *testing.T) {
	t.Parallel()

	b := setup(t, 1)
	other := b.newTopic(t, 1, nil)
	require.NoError(t, b.cluster.MoveTopicPartition(b.topic, 0, 0))
	require.NoError(t, b.cluster.MoveTopicPartition(other, 0, 1))
	p := kafka.NewPublisher(b.producer(t)).Route(func(msg *handler.Message) string { return map[string]string{"1": b.topic, "2": other}[msg.ID] })
	b.publishUnanswered(t, p, keyed("1", "a"))

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	done := make(chan []error, 1)
	go func() { done <- p.Publish(ctx, []*handler.Message{keyed("1", "a"), {ID: "2", Key: []byte("order-2")}}) }()
	b.consume(t, other, 1)
	cancel()

	require.ErrorIs(t, (<-done)[0], context.Canceled)
}
