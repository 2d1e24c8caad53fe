package sqs_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/transports/sqs"
)

// A service refuses two sources of one queue. An equal name in another account is another queue.
func TestSource_Place(t *testing.T) {
	t.Parallel()

	place := func(path string) control.Place {
		places := control.FactsOf(sqs.NewSource(nil, sqs.SourceConfig{QueueURL: "http://127.0.0.1:1/" + path})).Places
		require.Len(t, places, 1)
		return places[0]
	}

	require.True(t, place("111/orders").Is(place("111/orders")))
	require.False(t, place("111/orders").Is(place("111/refunds")))
	require.False(t, place("111/orders").Is(place("222/orders")))
}
