package provider

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/oauth2/clientcredentials"
)

// A provider's tokens last 10 seconds, which package oauth2 counts as already expired. The process logged in
// every second, instead of keeping its token.
func TestLogIn_KeepsAShortLivedToken(t *testing.T) {
	t.Parallel()

	for expiresIn, isValid := range map[int]bool{10: true, 3600: true, 0: true, -1: false} { // 0 is no expiry
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			_, _ = fmt.Fprintf(w, `{"access_token": "t1", "expires_in": %d}`, expiresIn)
		}))
		t.Cleanup(server.Close)
		p := &Provider{cfg: Config{OAuth: &clientcredentials.Config{TokenURL: server.URL}}, client: server.Client()}

		got, err := p.logIn(t.Context(), "")

		require.NoError(t, err)
		require.Equal(t, isValid, got.Valid(), "expires in %d s", expiresIn)
	}
}
