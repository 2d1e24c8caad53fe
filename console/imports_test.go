package console_test

import (
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

// A service that mounts the console may use no broker at all.
func TestImports_NoBrokerClient(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	out, err := exec.CommandContext(t.Context(), "go", "list", "-deps", ".").Output()

	require.NoError(t, err)
	require.Contains(t, string(out), "/internal/operator/doctor\n")
	require.NotRegexp(t, `franz-go|amqp091`, string(out))
}
