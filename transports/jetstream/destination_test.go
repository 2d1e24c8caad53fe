package jetstream_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/jetstream"
)

// An outbox remembers a publisher's subject, but not its login, and nothing of an invalid config.
func TestPublisher_Destination(t *testing.T) {
	t.Parallel()

	const url = "nats://user:s3cret@127.0.0.1:1"
	of := func(config jetstream.PublisherConfig) *relayhint.KnownDestination {
		return relayhint.DestinationOf(jetstream.NewPublisher(config))
	}
	fixed := of(jetstream.PublisherConfig{URL: url, Subject: "orders.events"})
	routed := of(jetstream.PublisherConfig{URL: url, SubjectOf: func(msg *handler.Message) string { return msg.Type }})

	require.EqualValues(t, "jetstream orders.events", fixed.Identity())
	require.NotContains(t, fixed.Record(), "s3cret")
	require.EqualValues(t, "jetstream", routed.Identity())
	require.EqualValues(t, "jetstream *", of(jetstream.PublisherConfig{URL: url, SubjectOf: outbox.AggregateType}).Identity())
	require.Equal(t, `subject "paid"`, routed.Place(&handler.Message{Type: "paid"}))
	require.NoError(t, fixed.Invalid)

	invalid := of(jetstream.PublisherConfig{URL: url, Subject: "orders.*"})
	require.Empty(t, invalid.Identity())
	require.ErrorContains(t, invalid.Invalid, "wildcard")
}
