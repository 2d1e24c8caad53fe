package provider_test

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/provider"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestProvider_RefusesRepeat(t *testing.T) {
	t.Parallel()

	for fault, status := range map[provider.Fault]int{provider.Repeat400: 400, provider.Repeat422: 422, provider.Stored500: 500} {
		b := setup(t, provider.Config{})
		body := fmt.Sprintf(`{"number":"I-1","on_repeat":%q}`, fault)
		require.NotEqual(t, http.StatusCreated, b.post(t, "k1", body).status)

		repeat := b.post(t, "k1", body)

		require.Equal(t, status, repeat.status)
		require.Equal(t, fault == provider.Stored500, repeat.header.Get("Idempotent-Replayed") == "true")
		require.Equal(t, 1, b.countInvoices(t, "I-1"))
		require.Equal(t, 1, b.inLedger(t, provider.Refused))
	}
}

func TestProvider_ForgetsKey(t *testing.T) {
	t.Parallel()
	services.Slow(t)
	b := setup(t, provider.Config{})

	testkit.Await(t, "a second invoice under one key", func() bool {
		require.NotEqual(t, http.StatusCreated, b.post(t, "k1", `{"number":"I-1","on_repeat":"forget-key"}`).status)
		return b.countInvoices(t, "I-1") > 1
	})
}
