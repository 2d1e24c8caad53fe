package inbox_test

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// Case A13: a dead message has a huge tracestate and more headers than AMQP can
// carry. Its event omits them and says so, and the dead letter keeps them.
func TestRoute_OversizedHeaders(t *testing.T) {
	t.Parallel()

	const parent = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
	b := setup(t)
	in := b.inbox(t, failPermanently, inbox.Config{DeadLetterRoute: route})
	filler := bytes.Repeat([]byte("x"), 100_000)
	msg := message("evt_1")
	msg.Headers = handler.Headers{
		{Name: "traceparent", Value: []byte(parent)},
		{Name: "tracestate", Value: append([]byte("a=1,b="), filler...)},
		{Name: "baggage", Value: filler},
		{Name: "token", Value: filler[:50_000]},
		{Name: "tenant", Value: []byte("north")},
	}

	_, err := in.Process(t.Context(), msg)

	require.NoError(t, err)
	event := b.routedEvents(t)[0]
	require.Regexp(t, "trace context left out; 1 headers left out", headerOf(event, dlq.HeaderAltered))
	for name, want := range map[string]string{"traceparent": parent, "tracestate": "a=1", "baggage": "-", "tenant": "north"} {
		require.Equal(t, want, headerOf(event, name), name)
	}
	require.Len(t, headerOf(event, "token"), 50_000)
	require.Equal(t, msg.Headers, b.letters(t)[0].Message.Headers)
}
