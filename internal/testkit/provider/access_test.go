package provider_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/provider"
)

func TestAccess_RevokesToken(t *testing.T) {
	t.Parallel()
	b := setup(t, provider.Config{Access: provider.Access{TokenUses: 1}})
	client := provider.Client{URL: b.url, HTTP: b.client}
	query := func(token string) int {
		return b.do(t, http.MethodGet, "/invoices?number=1", "", "Authorization", "Bearer "+token).status
	}

	token, err := client.LogIn(t.Context())

	require.NoError(t, err)
	require.Equal(t, http.StatusUnauthorized, b.post(t, "", `{"number":"1"}`).status)
	require.Equal(t, http.StatusUnauthorized, query("invented"))
	require.Equal(t, http.StatusOK, query(token.Value))
	require.Equal(t, http.StatusUnauthorized, query(token.Value))
}

func TestAccess_LimitsRate(t *testing.T) {
	t.Parallel()
	b := setup(t, provider.Config{Access: provider.Access{MaxRate: 1}})

	accepted := 0
	for ; b.post(t, "", `{"number":"1"}`).status != http.StatusTooManyRequests; accepted++ {
		require.Less(t, accepted, 100, "the provider refuses no request")
	}

	require.Positive(t, accepted)
	require.Equal(t, accepted, b.inLedger(t, provider.Made))
}
