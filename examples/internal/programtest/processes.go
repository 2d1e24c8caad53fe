package programtest

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
)

// LeavesNothing waits until no process that the program started runs. It knows the
// database's processes only if [Program.Processes] was called while the program ran.
func (p *Program) LeavesNothing(t *testing.T) {
	t.Helper()
	testkit.AwaitEvery(t, fmt.Sprint("the end of the processes ", p.Processes(t)), time.Minute, 50*time.Millisecond, func() bool { return len(p.Processes(t)) == 0 })
}

// RunsDatabase requires a PostgreSQL server among the program's descendants.
func (p *Program) RunsDatabase(t *testing.T) {
	t.Helper()
	require.Contains(t, strings.Join(p.Processes(t), "\n"), "postgres: checkpointer")
}

// Processes lists the program and its running descendants.
func (p *Program) Processes(t *testing.T) (running []string) {
	t.Helper()
	parents := parentsOfRunning(t)
	for pid := range parents {
		if bytes.Contains(readProc(pid, "environ"), []byte(p.mark+"\x00")) {
			p.family[pid] = true
		}
	}
	for pid := range parents {
		ancestor := pid
		for ancestor != "" && !p.family[ancestor] {
			ancestor = parents[ancestor]
		}
		if ancestor != "" {
			p.family[pid] = true
			running = append(running, pid+" "+strings.ReplaceAll(string(readProc(pid, "cmdline")), "\x00", " "))
		}
	}
	return running
}

// parentsOfRunning maps the id of each running process to that of its parent.
func parentsOfRunning(t *testing.T) map[string]string {
	t.Helper()
	dirs, err := filepath.Glob("/proc/[0-9]*")
	require.NoError(t, err)
	parents := make(map[string]string)
	for _, dir := range dirs {
		pid := filepath.Base(dir)
		stat := string(readProc(pid, "stat"))
		fields := strings.Fields(stat[strings.LastIndex(stat, ")")+1:]) // the state and the parent follow the name
		if len(fields) > 1 && fields[0] != "Z" {
			parents[pid] = fields[1]
		}
	}
	return parents
}

// readProc returns nothing for a process that has ended, or whose file another user owns.
func readProc(pid, name string) []byte {
	content, _ := os.ReadFile(filepath.Join("/proc", pid, name))
	return content
}
