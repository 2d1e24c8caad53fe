package rabbitmq

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A leader that is busy for a moment answers like a queue without one. That must not show as an outage.
func TestRegistration_OneAnswerWithoutConsumers(t *testing.T) {
	t.Parallel()

	var r registration
	var lacks []bool
	for _, consumers := range []int{0, 1, 0, 0, 0, 2} {
		lacks = append(lacks, r.lacksLeader(consumers))
	}

	require.Equal(t, []bool{false, false, false, true, true, false}, lacks)
}
