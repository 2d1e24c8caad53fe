package child_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/child"
	"github.com/semel-go/semel/internal/testkit/services"
)

// modeEnv makes the test binary a child. Its value is "wait", "fail" or a way to crash.
const modeEnv = "SEMEL_CHILD_TEST_MODE"

func TestMain(m *testing.M) {
	if os.Getenv(modeEnv) != "" {
		child.Main(run)
	}
	testkit.VerifyTestMain(m)
}

func run(ctx context.Context) error {
	child.ExitWithParent()
	child.Crash(os.Getenv(modeEnv))
	if os.Getenv(modeEnv) == "fail" {
		fmt.Print("last line\nhalf a line")
		return errors.New("told to fail")
	}
	fmt.Println("ready")
	<-ctx.Done()
	return nil
}

// waiting returns a child that handles SIGTERM.
func waiting(t *testing.T) *child.Process {
	t.Helper()
	p := child.Spawn(t, modeEnv+"=wait")
	line, err := p.ReadLine()
	require.NoError(t, err)
	require.Equal(t, "ready", line)
	return p
}

func TestProcess_Kill(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	p := waiting(t)
	p.Kill()

	require.True(t, p.KilledBy(syscall.SIGKILL))
	require.False(t, p.KilledBy(syscall.SIGTERM))
}

func TestProcess_Terminate(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	require.NoError(t, waiting(t).Terminate(t))
}

// A chaos campaign would miscount if it lost the last reports of a killed child.
func TestProcess_OutputOutlivesTheChild(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	p := child.Spawn(t, modeEnv+"=fail")
	require.Equal(t, "exit status 1", p.Status())

	line, err := p.ReadLine()
	require.NoError(t, err)
	require.Equal(t, "last line", line)
	_, err = p.ReadLine()
	require.ErrorIs(t, err, io.EOF)
}

func TestExitWithParent(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	p := waiting(t)
	require.NoError(t, p.CloseInput())

	require.Equal(t, "exit status 2", p.Status())
}

func TestRestartUntil_EachWayToCrash(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	modes := []string{child.ByExit, child.ByStackOverflow, child.ByMapWrites, "wait"}
	spawned := 0
	spawn := func() *child.Process {
		spawned++
		return child.Spawn(t, modeEnv+"="+modes[spawned-1])
	}

	crashes, last := child.RestartUntil(t, spawn, func() bool { return spawned == len(modes) })

	require.Equal(t, 3, crashes)
	line, err := last.ReadLine()
	require.NoError(t, err)
	require.Equal(t, "ready", line)
}
