package relaymodel_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/overlay"
	"github.com/semel-go/semel/internal/testkit/services"
)

const mutantVariable = "SEMEL_TEST_MUTANT"

// TestMutant measures the random test itself. It builds the relay with a known bug, and counts
// the fresh seeds that find it.
func TestMutant(t *testing.T) {
	t.Parallel()

	name := os.Getenv(mutantVariable)
	if name == "" {
		t.Skipf("set %s to the name of a mutant", mutantVariable)
	}
	withMutant, err := overlay.Flag(t.Context(), name, t.TempDir())
	require.NoError(t, err)
	cmd := exec.CommandContext(t.Context(), "go", "test", withMutant, "-vet=off", "-count=1", "-timeout=0", "-run=^TestRandom_FreshSeeds$", ".")
	cmd.Env = append(cmd.Environ(), services.TestsVariable+"=long")

	out, err := cmd.CombinedOutput()

	found := strings.Count(string(out), promiseBroken)
	require.Positive(t, found, "no seed found the mutant: %v\n%s", err, out)
	t.Logf("MUTANT %s found by %d of %d seeds", name, found, freshSeeds)
}
