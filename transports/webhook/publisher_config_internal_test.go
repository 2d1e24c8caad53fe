package webhook

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// A silent HTTP/2 connection once stopped the relay. The tests of httpbreaker show the effect of the pings.
func TestPublisherConfig_Pings(t *testing.T) {
	t.Parallel()

	transport := PublisherConfig{RequestTimeout: time.Minute, Concurrency: 500}.withDefaults().Transport.(*http.Transport)
	require.NotNil(t, transport.HTTP2)
	require.Greater(t, transport.HTTP2.SendPingTimeout, time.Minute)
	require.Equal(t, 500, transport.MaxIdleConnsPerHost)

	custom := &http.Transport{}
	PublisherConfig{Transport: custom}.withDefaults()
	require.Nil(t, custom.HTTP2)
}
