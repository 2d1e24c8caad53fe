package main_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

// Each shell runs in a terminal, and the test presses Tab in it.
func TestCompletion_InShells(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const compinit = "autoload -U compinit; compinit -u -D; "
	tests := []struct {
		name, shell string
		args        []string
		install     string
	}{
		{name: "Bash", shell: "bash", args: []string{"--norc", "--noprofile"}, install: `eval "$(semel completion bash)"`},
		{name: "Zsh", shell: "zsh", args: []string{"-f"}, install: compinit + "source <(semel completion zsh)"},
		{name: "ZshFromPath", shell: "zsh", args: []string{"-f"}, install: "semel completion zsh > _semel; fpath+=$PWD; " + compinit},
		{name: "Fish", shell: "fish", args: []string{"--no-config"}, install: "semel completion fish | source"},
	}
	lines := []struct{ typed, want string }{
		{"semel dl\trep\t-stop-a\t", "<dlq><replay><-stop-after>"},
		{"semel inbox run\t--js\t", "<inbox><run-now><--json>"},
		{"semel dlq edit 1 -payload fix\t", "<1><-payload><fixed order.json>"},
		{"semel dlq edit 2 -payload=fix\t", "<2><-payload=fixed order.json>"},
		{"semel outbox purge -archive arc\t", "<-archive><archive"},
		{"semel outbox restore arc\tev\t", "<restore><archive/events.jsonl.gz>"},
		{"semel dlq list -consumer fix\tX", "<-consumer><fixX>"},
		{"semel dlq list -state disc\t", "<-state><discarded>"},
		{"semel dlq list -reason=exh\t", "<-reason=exhausted>"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			if _, err := exec.LookPath(tt.shell); err != nil && tt.shell != "bash" {
				services.Unsuitable(t, tt.shell+" is not installed: run scripts/shells.sh")
			}
			dir := t.TempDir()
			require.NoError(t, os.Mkdir(filepath.Join(dir, "archive"), 0o700))
			for _, name := range []string{"fixed order.json", "archive/events.jsonl.gz"} {
				require.NoError(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
			}
			cmd := exec.Command(tt.shell, tt.args...)
			cmd.Dir = dir
			cmd.Env = []string{"TERM=dumb", "HOME=" + dir, "PATH=" + filepath.Dir(briefBinary) + ":" + os.Getenv("PATH")}
			term := startInTerminal(t, cmd, 200)

			// The quotes keep the echo of a typed line from looking like its output.
			term.press(t, tt.install+"\necho inst''alled\n")
			term.await(t, "installed")
			for _, line := range lines {
				// Ctrl-A moves to the start of the line, so that the shell prints the words instead of running them.
				term.press(t, line.typed+"\x01printf '<%s>' \n")
				term.await(t, line.want)
			}
		})
	}
}
