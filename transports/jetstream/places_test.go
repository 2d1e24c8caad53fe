package jetstream_test

import (
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/transports/jetstream"
)

// A service refuses two sources of one durable consumer. Equal names on another server, or under a login
// that may belong to another account, are another place.
func TestSource_Place(t *testing.T) {
	t.Parallel()

	place := func(url, consumer string, options ...nats.Option) control.Place {
		places := control.FactsOf(jetstream.NewSource(jetstream.SourceConfig{URL: url, Stream: "orders", Consumer: consumer}, options...)).Places
		require.Len(t, places, 1)
		return places[0]
	}
	const url = "nats://127.0.0.1:1"
	byFile := nats.UserJWTAndSeed("jwt", "seed")

	require.True(t, place(url, "shop").Is(place("127.0.0.1:2, 127.0.0.1:1", "shop")))
	require.True(t, place(url, "shop", nats.UserInfo("eu", "x")).Is(place(url, "shop", nats.UserInfo("eu", "x"))))
	require.False(t, place(url, "shop").Is(place(url, "billing")))
	require.False(t, place(url, "shop").Is(place("nats://127.0.0.1:2", "shop")))
	require.False(t, place(url, "shop", nats.UserInfo("eu", "x")).Is(place(url, "shop", nats.UserInfo("us", "x"))))
	require.False(t, place("nats://eu:x@127.0.0.1:1", "shop").Is(place("nats://us:x@127.0.0.1:1", "shop")))
	require.False(t, place(url, "shop", byFile).Is(place(url, "shop", byFile)))
}
