package docs_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

var (
	makeCommand  = regexp.MustCompile(`\bmake ([a-z][a-z-]*)`)
	goRunCommand = regexp.MustCompile(`\bgo run (\./[\w./-]+)((?: -\w+)*)`)
	semelCommand = regexp.MustCompile("(?m)(?:^|[`/ ])semel ((?:(?:migrate|dlq|outbox|inbox|calls)(?: [a-z]+(?:-[a-z]+)*)?)|check|doctor|relay|console|passwd)([^`|#\n]*)")
	flagName     = regexp.MustCompile(`(?:^| )-([a-z][a-z-]*)`)
)

// Every command that the documents name exists, with its flags.
func TestCommands(t *testing.T) {
	t.Parallel()

	program := filepath.Join(t.TempDir(), "semel")
	out, err := exec.Command("go", "build", "-C", root, "-o", program, "./cmd/semel").CombinedOutput()
	require.NoError(t, err, "%s", out)
	makefile := read(t, "Makefile")

	for _, document := range documents(t) {
		text := read(t, document)
		for _, m := range makeCommand.FindAllStringSubmatch(code(text), -1) {
			if !regexp.MustCompile(`(?m)^` + m[1] + `:`).MatchString(makefile) {
				t.Errorf("%s names make %s, which the Makefile does not have", document, m[1])
			}
		}
		// The examples are slow to build. The tutorial's programs exist only on its page, and its own test runs them.
		buildsPrograms := services.All() && document != tutorialPage
		for _, m := range goRunCommand.FindAllStringSubmatch(code(text), -1) {
			if buildsPrograms && m[1] != "./cmd/semel" {
				requireFlags(t, document, m[2], "go", "run", "-C", root, m[1], "-h")
			}
		}
		if document == "CHANGELOG.md" { // it must name each command and flag that is removed
			continue
		}
		for _, m := range semelCommand.FindAllStringSubmatch(code(text), -1) {
			requireFlags(t, document, m[2], program, append(strings.Fields(m[1]), "-h")...)
		}
	}
}

// code returns the code spans and the fenced blocks that are not Go.
func code(text string) string {
	var b strings.Builder
	for _, m := range fences.FindAllStringSubmatch(text, -1) {
		if m[1] != "go" {
			b.WriteString(m[2])
		}
	}
	b.WriteString(strings.Join(codeSpans(text), "\n"))
	return strings.ReplaceAll(b.String(), "go run ./cmd/semel ", "\nsemel ")
}

// requireFlags asks a command for help and looks for the flags in it.
func requireFlags(t *testing.T, document, flags, name string, args ...string) {
	t.Helper()
	cmd := exec.Command(name, args...)
	cmd.Env = append(os.Environ(), "GOWORK=") // users have the workspace, but make turns it off
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Errorf("%s: %s %s: %s\n%s", document, name, strings.Join(args, " "), err, out)
		return
	}
	for _, f := range flagName.FindAllStringSubmatch(flags, -1) {
		if !regexp.MustCompile(`(?m)^\s+-` + f[1] + `\b`).Match(out) {
			t.Errorf("%s gives -%s to %s %s, which does not know it:\n%s", document, f[1], name, strings.Join(args, " "), out)
		}
	}
}
