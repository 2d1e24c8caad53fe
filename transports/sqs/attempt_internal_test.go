package sqs

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// A receive is not repeated once SQS has forgotten it, or another replica may have its messages.
func TestUnansweredReceives_Expire(t *testing.T) {
	t.Parallel()

	isRepeated := func(age, visibility time.Duration) bool {
		var failed unansweredReceives
		failed.add(attempt{id: "lost", began: time.Now().Add(-age)})
		return failed.next(visibility).id == "lost"
	}

	require.True(t, isRepeated(time.Minute, time.Hour))
	require.False(t, isRepeated(time.Minute, 30*time.Second))
	require.False(t, isRepeated(6*time.Minute, time.Hour))
}
