package docs_test

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
)

const (
	// compileTimeout is long because a command may first compile its program on a busy machine.
	compileTimeout = 10 * time.Minute

	// exitMarker begins the line with which the shell reports the end of a command.
	exitMarker = "exit status of the command: "
)

var (
	logLine = regexp.MustCompile(`^(TIME (INFO|WARN|ERROR) |\{"time":|go: downloading )`)

	// unstable lists the texts that differ between two runs, and their replacements.
	unstable = []struct {
		pattern *regexp.Regexp
		with    string
	}{
		{regexp.MustCompile(`\d{4}[-/]\d\d[-/]\d\d \d\d:\d\d:\d\dZ?`), "TIME"},
		{killCommand, "kill -9 PID"},
		{consoleToken, "/TOKEN/"},
		{regexp.MustCompile(`\s+$`), ""},
	}
)

// A terminal is a shell that keeps its folder and its variables between commands.
type terminal struct {
	shell  *exec.Cmd
	input  io.Writer
	output testkit.Log

	read int // lines of output that the test has passed
	busy bool
}

func openTerminal(t *testing.T, dir string, env ...string) *terminal {
	t.Helper()
	term := &terminal{shell: exec.Command("bash")}
	term.shell.Dir, term.shell.Stdout, term.shell.Stderr = dir, &term.output, &term.output
	term.shell.Env = append(os.Environ(), "DATABASE_URL=", "GOWORK=off", "LC_ALL=C", "PSQLRC="+os.DevNull)
	term.shell.Env = append(term.shell.Env, "GOTMPDIR="+t.TempDir()) // a killed go command leaves its files
	term.shell.Env = slices.Concat(term.shell.Env, unpublished, env)
	term.shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	input, err := term.shell.StdinPipe()
	require.NoError(t, err)
	term.input = input
	require.NoError(t, term.shell.Start())
	t.Cleanup(func() {
		require.NoError(t, syscall.Kill(-term.shell.Process.Pid, syscall.SIGKILL))
		_ = term.shell.Wait() // reports the kill
		t.Logf("a terminal:\n%s", &term.output)
	})
	_, err = io.WriteString(input, "trap : INT\n") // Ctrl-C stops only the running command
	require.NoError(t, err)
	return term
}

// start types commands, one on each line. The first failure ends them.
func (term *terminal) start(t *testing.T, commands string) {
	t.Helper()
	chain := strings.ReplaceAll(strings.TrimSpace(commands), "\n", " && ")
	_, err := fmt.Fprintf(term.input, "{ %s; } </dev/null; echo \"%s$?\"\n", chain, exitMarker)
	require.NoError(t, err)
	term.busy = true
}

// run returns the output of commands, which must succeed.
func (term *terminal) run(t *testing.T, commands string) []string {
	t.Helper()
	term.start(t, commands)
	lines, status := term.wait(t)
	require.Equal(t, "0", status, "%s%s", commands, strings.Join(lines, "\n"))
	return slices.DeleteFunc(lines, logLine.MatchString)
}

func (term *terminal) interrupt(t *testing.T) {
	t.Helper()
	require.NoError(t, syscall.Kill(-term.shell.Process.Pid, syscall.SIGINT))
}

// wait returns the remaining output of the running command, and its exit status.
func (term *terminal) wait(t *testing.T) (lines []string, status string) {
	t.Helper()
	for {
		line := term.nextLine(t)
		if status, ended := strings.CutPrefix(line, exitMarker); ended {
			term.busy = false
			return lines, status
		}
		lines = append(lines, line)
	}
}

// expect requires the next lines of a running command. It passes over other log lines,
// because the page leaves them out and a slow machine adds some.
func (term *terminal) expect(t *testing.T, text string) {
	t.Helper()
	for _, want := range stableLines(text) {
		got := term.nextLine(t)
		for got != want && logLine.MatchString(got) {
			got = term.nextLine(t)
		}
		require.Equal(t, want, got)
	}
}

func (term *terminal) nextLine(t *testing.T) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), compileTimeout)
	defer cancel()
	require.NoError(t, testkit.Poll(ctx, "a line of output", func() bool { return len(term.unread()) > 0 }))
	line := term.unread()[0]
	term.read++
	return line
}

// unread leaves out a last line that is not complete yet.
func (term *terminal) unread() []string {
	text := term.output.String()
	return stableLines(text[:strings.LastIndex(text, "\n")+1])[term.read:]
}

// stableLines returns the lines that are not empty, in a form that is equal in every run.
func stableLines(text string) []string {
	var lines []string
	for line := range strings.Lines(text) {
		for _, u := range unstable {
			line = u.pattern.ReplaceAllString(line, u.with)
		}
		if line != "" {
			lines = append(lines, line)
		}
	}
	return lines
}
