package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/overlay"
	"github.com/semel-go/semel/internal/testkit/services"
)

// replaceOnce is a script for "go test -exec". The first time that it is called in a package's folder,
// it runs another binary than the given one.
const replaceOnce = `#!/bin/sh
if [ . -ef %q ] && mkdir "$0.used" 2>/dev/null; then
	shift
	exec %q "$@"
fi
exec "$@"
`

// A rare race shows in one process, and not in the next. A runner that repeated a failed
// test once passed with 241 of 300 messages out of order.
func TestMutantInTheFirstProcess(t *testing.T) {
	t.Parallel()
	services.Long(t)

	root, err := services.Root()
	require.NoError(t, err)
	b := &builder{root: root, dir: t.TempDir(), find: overlay.Find}
	mutants, err := choose(catalogue(), []string{"no-lanes", "record-before-work"}) // the second loses a message
	require.NoError(t, err)
	for _, m := range mutants {
		t.Run(m.name, func(t *testing.T) { // one after another, so that they share compiled packages
			first := m.proofs[0]
			mutated, err := b.binary(t.Context(), first.pkg, m)
			require.NoError(t, err)
			script := filepath.Join(t.TempDir(), "exec.sh")
			require.NoError(t, os.WriteFile(script, fmt.Appendf(nil, replaceOnce, filepath.Join(root, first.pkg), mutated), 0o700))
			runTests := func() (string, error) {
				cmd := exec.CommandContext(t.Context(), "make", "test", "DIR="+first.pkg, "RUN=^"+first.test+"$$", "FLAGS=-count=1 -exec="+script)
				cmd.Dir = root
				out, err := cmd.CombinedOutput()
				return string(out), err
			}

			out, err := runTests()
			require.Error(t, err, out)
			require.Contains(t, out, "--- FAIL: "+first.test)

			out, err = runTests()
			require.NoError(t, err, "only the first process has the mutant:\n%s", out)
		})
	}
}
