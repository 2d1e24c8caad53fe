package main

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"
)

// The figures name the size of a job's payload. So a job must encode to the size of its message.
func TestJobOf_KeepsTheSize(t *testing.T) {
	t.Parallel()

	for _, size := range []int{payloadBytes, documentBytes} {
		payload, err := json.Marshal(jobOf(messageOf(size)))

		require.NoError(t, err)
		require.Len(t, payload, size)
	}
}
