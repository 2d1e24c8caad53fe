package relaymodel_test

import (
	"flag"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/overlay"
	"github.com/semel-go/semel/internal/testkit/services"
)

var mutantFlag = flag.String("mutant", "", "the mutant that TestMutant builds the relay with")

// TestMutant measures the random test itself. It builds the relay with a known bug, and counts
// the fresh seeds that find it.
func TestMutant(t *testing.T) {
	t.Parallel()

	name := *mutantFlag
	if name == "" {
		t.Skip("use -mutant to name a mutant")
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
