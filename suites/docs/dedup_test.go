package docs_test

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// docs/guides/own-loop.md promises that dedup compiles no broker client and no net/http. Neither do the ledger and the inbox.
// The linter sees only direct imports.
func TestDedup_CompilesLittle(t *testing.T) {
	t.Parallel()

	out, err := exec.CommandContext(t.Context(), "go", "list", "-C", root, "-deps", "./dedup", "./dedup/calls", "./inbox").Output()
	require.NoError(t, err)

	compiled := strings.Fields(string(out))
	require.Contains(t, compiled, "github.com/jackc/pgx/v5")
	for _, pkg := range compiled {
		require.NotRegexp(t, `^net/http$|/franz-go|/amqp091-go`, pkg)
	}
}
