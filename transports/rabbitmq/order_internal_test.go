package rabbitmq

import (
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"
)

// A pause may end before the session notices it. If the pause withheld a
// message, the session must end, or later messages would overtake it.
func TestConsumer_WithheldMessageEndsSession(t *testing.T) {
	t.Parallel()

	c := &consumer{Source: NewSource(SourceConfig{})}
	c.Pause()
	resp := newResponder(&channel{}, 1)
	var left []bool
	resp.onRequeue = func(returned bool) { left = append(left, returned) }

	c.deliver(t.Context(), &amqp.Delivery{DeliveryTag: 1}, resp, nil)

	require.Equal(t, []bool{false}, left)
	require.Zero(t, c.Stats().InFlight)
}
