package services_test

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

// "go test" prints "ok" if the chosen tests were skipped or do not exist. The make targets show why
// tests were skipped, fail if none ran, and never give a failed test a second chance.
func TestMake(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	root, err := services.Root()
	require.NoError(t, err)
	tests := []struct {
		name, folder, run, flags string
		wantOutput               string
		wantFailed               bool
	}{
		{name: "SomeSkipped", folder: "shop", wantOutput: "\nskipped 2: a slow test: set SEMEL_TESTS=slow"},
		{name: "AllSkipped", folder: "shop", run: "TestSlow", wantOutput: "No test ran", wantFailed: true},
		{name: "NoSuchTest", folder: "shop", run: "TestRefund", wantOutput: "No test ran", wantFailed: true},
		{name: "FailsOnce", folder: "flaky", run: "TestRare", flags: "-marker " + filepath.Join(t.TempDir(), "ran"), wantOutput: "a rare race", wantFailed: true},
		{name: "PackageFails", folder: "flaky", run: "TestLeak", wantOutput: "a goroutine has leaked", wantFailed: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) { // one after another, so that they share compiled packages
			cmd := exec.CommandContext(t.Context(), "make", "-C", root, "test",
				"DIR=internal/testkit/services/testdata/"+tt.folder, "RUN="+tt.run, "FLAGS="+tt.flags)
			cmd.Env = append(cmd.Environ(), "SEMEL_TESTS=", "MAKEFLAGS=")

			out, err := cmd.CombinedOutput()

			require.Equal(t, tt.wantFailed, err != nil, "%s", out)
			require.Contains(t, string(out), tt.wantOutput)
		})
	}
}
