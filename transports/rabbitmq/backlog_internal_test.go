package rabbitmq

import (
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
)

// A leader that is busy for a moment answers like a queue without one. That must show neither as an
// outage nor as an empty queue.
func TestRegistration_OneAnswerWithoutConsumers(t *testing.T) {
	t.Parallel()

	r := registration{log: slog.New(slog.DiscardHandler)}
	var isUnknown, isDown []bool
	for _, consumers := range []int{0, 1, 0, 0, 0, 2} {
		err := r.checkCount(t.Context(), consumers)
		isUnknown, isDown = append(isUnknown, err != nil), append(isDown, handler.IsBrokerDown(err))
	}

	require.Equal(t, []bool{true, false, true, true, true, false}, isUnknown)
	require.Equal(t, []bool{false, false, false, true, true, false}, isDown)
}
