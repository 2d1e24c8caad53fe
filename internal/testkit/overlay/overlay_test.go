package overlay_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/overlay"
)

func TestEveryMutantMatchesOnce(t *testing.T) {
	t.Parallel()

	root, err := filepath.Abs("../../..")
	require.NoError(t, err)
	for _, name := range overlay.Names() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			p, err := overlay.Find(name)
			require.NoError(t, err)
			_, err = p.Write(root, t.TempDir())
			require.NoError(t, err)
		})
	}
}

func TestWrite_NeedsExactlyOneMatch(t *testing.T) {
	t.Parallel()

	root := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(root, "a.go"), []byte("twice twice"), 0o600))
	for old, want := range map[string]string{"never": `a.go: "never" occurs 0 times`, "twice": `a.go: "twice" occurs 2 times`} {
		_, err := overlay.Mutant{{File: "a.go", Old: old}}.Write(root, t.TempDir())
		require.ErrorContains(t, err, want)
	}
}
