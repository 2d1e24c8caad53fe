package msgrow_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/msgrow"
)

// A consumer without Config.Key and without a tracer must not pay for copies.
func TestAsReceived_CopiesNoPlainMessage(t *testing.T) {
	t.Parallel()

	msg := &handler.Message{Key: []byte("k"), Headers: handler.Headers{{Name: "semel-received-key", Tag: 'S'}}}

	require.Same(t, msg, msgrow.AsReceived(msg))
	require.Same(t, msg, msgrow.WithTrace(msg, nil))
	require.Same(t, &msg.Headers[0], &msgrow.WithoutAdded(msg.Headers)[0])
}

// Stored messages have these names and tags, so they must never change.
func TestAddedHeaders_StoredForm(t *testing.T) {
	t.Parallel()

	const first, second = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203332-01"
	received := &handler.Message{Key: []byte("in_1"), Headers: handler.Headers{{Name: "traceparent", Value: []byte("invalid")}}}

	msg := msgrow.WithKey(received, []byte("ann"))
	for _, parent := range []string{first, second} {
		msg = msgrow.WithTrace(msg, handler.Headers{{Name: "traceparent", Value: []byte(parent)}, {Name: "baggage"}})
	}

	require.Equal(t, handler.Headers{
		{Name: "semel-received-key", Value: []byte("in_1"), Tag: '+'},
		{Name: "semel-derived-key", Value: []byte("ann"), Tag: '+'},
		{Name: "traceparent", Value: []byte("invalid")},
		{Name: "traceparent", Value: []byte(second), Tag: '+'},
	}, msg.Headers)
	require.Equal(t, received, msgrow.AsReceived(msg))
}
