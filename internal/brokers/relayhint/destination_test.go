package relayhint_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/brokers/relayhint"
)

func TestDestination_Differs(t *testing.T) {
	t.Parallel()

	kafka := func(topic string, seeds ...string) relayhint.Destination {
		return relayhint.Destination{System: "kafka", Addresses: seeds, Target: topic}
	}
	first := kafka("orders", "a:9092", "b:9092")
	tests := []struct {
		name  string
		other relayhint.Destination
		want  bool
	}{
		{name: "Same", other: first},
		{name: "SharedSeed", other: kafka("orders", "c:9092", "b:9092")},
		{name: "UnknownTopic", other: kafka("", "a:9092")},
		{name: "OtherTopic", other: kafka("audit", "a:9092"), want: true},
		{name: "OtherCluster", other: kafka("orders", "c:9092"), want: true},
		{name: "OtherSystem", other: relayhint.Destination{System: "http", Addresses: first.Addresses}, want: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			require.Equal(t, tt.want, first.Differs(tt.other))
			require.Equal(t, tt.want, tt.other.Differs(first))
		})
	}
}
