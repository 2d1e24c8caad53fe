package webhook_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/transports/webhook"
)

// Two secrets without a URL compile, and the first secret then stands in the URL's place.
func TestSquare_NeedsItsURL(t *testing.T) {
	t.Parallel()

	_, err := webhook.NewHandler(&fakeStore{}, webhook.Square("new-secret", "old-secret"), webhook.Config{})

	require.ErrorContains(t, err, "notification URL")
	require.NotContains(t, err.Error(), "new-secret")
}
