package provider_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/provider"
	"github.com/semel-go/semel/internal/testkit/services"
)

// Maintenance begins while the provider restarts, and lasts through the next
// restart.
func TestKeeper_SetFaultsAcrossRestarts(t *testing.T) {
	t.Parallel()
	services.Slow(t)
	b := &testBundle{}
	k := b.keeper(t, "-script", "die")
	require.Error(t, b.post(t, "k1", invoice).err)

	require.NoError(t, k.SetFaults(t.Context(), provider.Faults{Until: time.Now().Add(time.Hour)}))

	k.Kill()
	testkit.Await(t, "a third provider", func() bool { return k.Deaths() == 2 && b.post(t, "k1", invoice).err == nil })
	require.Equal(t, http.StatusServiceUnavailable, b.post(t, "k1", invoice).status)
	require.ErrorContains(t, k.SetFaults(t.Context(), provider.Faults{LateBy: -1}), "returned status 400")
}
