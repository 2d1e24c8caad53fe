package semel_test

import (
	"crypto/tls"
	"net"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
)

// A test lets the system choose a port, and knows the address before the service runs.
// The other servers keep their Addr.
func TestRun_Listeners(t *testing.T) {
	t.Parallel()

	b := setup(t)
	before, given, after := b.addSite(), b.addSite(), b.addSite()
	listener := listen(t)
	b.cfg.Listeners = []net.Listener{nil, listener}
	r := b.start(t)

	require.Equal(t, listener.Addr().String(), given.awaitAddress(t))
	for _, s := range []*site{before, given, after} {
		require.Equal(t, http.StatusNotFound, s.get(t, "/"))
	}
	require.NoError(t, r.stop(t))
	require.ErrorIs(t, listener.Close(), net.ErrClosed)
}

// A server with a TLSConfig must not serve plain HTTP on its listener. Without a certificate, it fails.
func TestRun_ListenerOfAFailingServer(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.addSite().server.TLSConfig = &tls.Config{MinVersion: tls.VersionTLS13}
	listener := listen(t)
	b.cfg.Listeners = []net.Listener{listener}

	require.ErrorContains(t, run(t, b.newService(t)).wait(t), listener.Addr().String())
	require.ErrorIs(t, listener.Close(), net.ErrClosed)
}

func listen(t *testing.T) net.Listener {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	return listener
}
