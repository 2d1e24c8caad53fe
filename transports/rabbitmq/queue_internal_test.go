package rabbitmq

import (
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"
)

// A plugin's queue or another broker might refuse the priority, and then the source could not start.
func TestQueueInfo_ConsumerArguments(t *testing.T) {
	t.Parallel()

	priority := amqp.Table{argConsumerPriority: int32(0)}
	tests := map[string]struct {
		kind, product, version string
		want                   amqp.Table
	}{
		"Classic":     {kind: typeClassic, product: "RabbitMQ", version: "3.10.8", want: priority},
		"Quorum":      {kind: typeQuorum, product: "RabbitMQ", version: "4.2.5", want: priority},
		"UnknownType": {product: "RabbitMQ", version: "4.2.5", want: priority},
		"PluginType":  {kind: "of_a_plugin", product: "RabbitMQ", version: "4.2.5"},
		"OldBroker":   {kind: typeClassic, product: "RabbitMQ", version: "3.9.29"},
		"OtherBroker": {kind: typeClassic, product: "Other", version: "4.2.5"},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			conn := &connection{amqp: &amqp.Connection{Properties: amqp.Table{"product": tt.product, "version": tt.version}}}

			require.Equal(t, tt.want, queueInfo{kind: tt.kind}.consumerArguments(conn))
		})
	}
}
