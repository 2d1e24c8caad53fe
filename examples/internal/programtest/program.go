// Package programtest tests the built binary of an example with its embedded
// services.
package programtest

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/child"
)

// runTimeout limits the run time of a program.
const runTimeout = 3 * time.Minute

// Program is a running example.
type Program struct {
	Cmd    *exec.Cmd
	ErrOut bytes.Buffer

	out *bufio.Scanner

	// mark is in the environment of every process that the program starts, except its database.
	mark string

	// family has the process ids that [Program.Processes] has found. A descendant loses its
	// parent when the program is killed.
	family map[string]bool
}

// Start starts a program without the variables that name services. It is
// killed when it takes too long.
func Start(t *testing.T, binary string, args ...string) *Program {
	t.Helper()
	mark := fmt.Sprintf(`%s=example "%s-%d"`, child.Variable, t.Name(), time.Now().UnixNano())
	p := &Program{Cmd: exec.Command(binary, args...), mark: mark}
	p.family = make(map[string]bool)
	for _, kv := range os.Environ() {
		if !strings.HasPrefix(kv, "DATABASE_URL=") && !strings.HasPrefix(kv, "KAFKA_BROKERS=") {
			p.Cmd.Env = append(p.Cmd.Env, kv)
		}
	}
	p.Cmd.Env = append(p.Cmd.Env, p.mark)
	p.Cmd.Stderr = &p.ErrOut
	out, err := p.Cmd.StdoutPipe()
	require.NoError(t, err)
	p.out = bufio.NewScanner(out)
	require.NoError(t, p.Cmd.Start())
	timer := time.AfterFunc(runTimeout, func() { _ = p.Cmd.Process.Kill() })
	t.Cleanup(func() { timer.Stop() })
	return p
}

// Until reads the output up to a line that contains text, and returns all of it.
func (p *Program) Until(t *testing.T, text string) string {
	t.Helper()
	var read strings.Builder
	for p.out.Scan() {
		read.WriteString(p.out.Text() + "\n")
		if strings.Contains(p.out.Text(), text) {
			return read.String()
		}
	}
	require.Failf(t, "the output ended", "without %q:\n%s\n%s", text, read.String(), p.ErrOut.String())
	return ""
}

// End reads the rest of the output and returns it with the exit status.
func (p *Program) End(t *testing.T) (output string, status int) {
	t.Helper()
	var read strings.Builder
	for p.out.Scan() {
		read.WriteString(p.out.Text() + "\n")
	}
	err := p.Cmd.Wait()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		require.NoError(t, err)
	}
	t.Logf("%s%s", read.String(), p.ErrOut.String())
	return read.String(), p.Cmd.ProcessState.ExitCode()
}
