package httpconn_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/provider/httpconn"
)

// The test replaces a global variable, so it is not parallel.
func TestNewTransport_KeepsSettings(t *testing.T) {
	standard := http.DefaultTransport
	t.Cleanup(func() { http.DefaultTransport = standard })
	own := &http.Transport{MaxIdleConnsPerHost: 7, IdleConnTimeout: time.Hour, HTTP2: &http.HTTP2Config{SendPingTimeout: time.Second}}
	http.DefaultTransport = own

	clone := httpconn.NewTransport(time.Second, time.Minute)

	require.Equal(t, 7, clone.MaxIdleConnsPerHost)
	require.Equal(t, time.Hour, clone.IdleConnTimeout)
	require.Equal(t, time.Second, clone.HTTP2.SendPingTimeout)
	require.Greater(t, clone.HTTP2.SendPingTimeout+clone.HTTP2.PingTimeout, time.Minute)
	require.Zero(t, own.HTTP2.PingTimeout)
}
