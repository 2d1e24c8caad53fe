package sqs_test

import (
	"testing"

	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/sqs"
)

// An outbox remembers a queue's account and name. It remembers neither the host, of which one queue has
// several, nor anything of an invalid config.
func TestPublisher_Destination(t *testing.T) {
	t.Parallel()

	of := func(config sqs.PublisherConfig) *relayhint.KnownDestination {
		return relayhint.DestinationOf(sqs.NewPublisher(&awssqs.Client{}, config))
	}
	fixed := of(sqs.PublisherConfig{QueueURL: "http://user:s3cret@127.0.0.1:1/111/orders?token=s3cret"})
	routed := of(sqs.PublisherConfig{QueueURLOf: func(msg *handler.Message) string { return "http://127.0.0.1:1/111/" + msg.Type }})

	require.EqualValues(t, "sqs 111/orders", fixed.Identity())
	require.NotContains(t, fixed.Record(), "s3cret")
	require.EqualValues(t, "sqs", routed.Identity())
	require.EqualValues(t, "sqs *", of(sqs.PublisherConfig{QueueURLOf: outbox.AggregateType}).Identity())
	require.False(t, routed.Name.Differs(fixed.Name))
	require.Equal(t, `queue "111/paid"`, routed.Place(&handler.Message{Type: "paid"}))
	require.NoError(t, fixed.Invalid)

	for _, url := range []string{"orders", "http://user:/s3cret@127.0.0.1:1/111/orders"} {
		invalid := of(sqs.PublisherConfig{QueueURL: url})
		require.Empty(t, invalid.Identity())
		require.ErrorContains(t, invalid.Invalid, "QueueURL must")
	}
}
