package release_test

import (
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/release"
)

// If the "old" programs were built against the working tree, every test of an upgrade would pass.
func TestUpgrade_BuildsTheOldLibrary(t *testing.T) {
	t.Parallel()

	// The last release would not do, because the working tree may still have its schema version.
	const schema30 release.Commit = "8630b9c648340ce7f848e587c97b73985956d43e"

	out, err := exec.CommandContext(t.Context(), schema30.Build(t, "testdata/origin.go")).Output()

	require.NoError(t, err)
	require.Equal(t, "30", string(out))
}

func TestBuild_WithoutHistory(t *testing.T) {
	t.Parallel()

	for ci, want := range map[string]string{"false": "--- SKIP", "true": "--- FAIL"} {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run=TestUpgrade_")
		cmd.Env = append(cmd.Environ(), "CI="+ci, "SEMEL_TESTS=slow", "SEMEL_SERVICES=required", "GIT_DIR="+t.TempDir())

		out, _ := cmd.CombinedOutput() // the output has the verdict

		require.Contains(t, string(out), want)
		require.Contains(t, string(out), "the git history lacks the release")
	}
}
