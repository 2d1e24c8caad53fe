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

	for commit, want := range map[release.Commit]string{release.Schema18: "18", release.Schema25: "25", release.Schema28: "28", release.Schema29: "29"} {
		out, err := exec.CommandContext(t.Context(), commit.Build(t, "testdata/version.go")).Output()

		require.NoError(t, err)
		require.Equal(t, want, string(out))
	}
}

func TestBuild_WithoutHistory(t *testing.T) {
	t.Parallel()

	for ci, want := range map[string]string{"false": "--- SKIP", "true": "--- FAIL"} {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run=TestUpgrade_")
		cmd.Env = append(cmd.Environ(), "CI="+ci, "GIT_DIR="+t.TempDir())

		out, _ := cmd.CombinedOutput() // the output has the verdict

		require.Contains(t, string(out), want)
		require.Contains(t, string(out), "the git history lacks the release")
	}
}
