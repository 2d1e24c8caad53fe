package child_test

import (
	"context"
	"encoding/json"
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

// modeRole makes the test binary a child. Its argument is "wait", "fail" or a way to crash.
const modeRole child.Role[string] = "mode"

type echoArgs struct {
	Text  string
	Count int
}

// echoRole prints its arguments. Its name begins with that of modeRole, which must not take it for its own.
const echoRole child.Role[echoArgs] = "mode-echo"

func TestMain(m *testing.M) {
	modeRole.Main(run)
	echoRole.Main(func(_ context.Context, args echoArgs) error { return json.NewEncoder(os.Stdout).Encode(args) })
	testkit.VerifyTestMain(m)
}

func run(ctx context.Context, mode string) error {
	child.ExitWithParent()
	child.Crash(mode)
	if mode == "fail" {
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
	p := modeRole.Spawn(t, "wait")
	line, err := p.ReadLine()
	require.NoError(t, err)
	require.Equal(t, "ready", line)
	return p
}

func TestRole_PassesItsArguments(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	want := echoArgs{Text: "a space, = and a\nline break", Count: 3}
	var got echoArgs

	require.NoError(t, echoRole.Spawn(t, want).Receive(&got))

	require.Equal(t, want, got)
}

// A child without its role would run all tests again, so it must not start.
func TestRole_RefusesArgumentsThatAreNotJSON(t *testing.T) {
	t.Parallel()

	const role child.Role[chan int] = "channel"

	err := role.Command(t.Context(), nil, "-test.run=^$").Run()

	require.ErrorContains(t, err, "unsupported type")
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

	p := modeRole.Spawn(t, "fail")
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
		return modeRole.Spawn(t, modes[spawned-1])
	}

	crashes, last := child.RestartUntil(t, spawn, func() bool { return spawned == len(modes) })

	require.Equal(t, 3, crashes)
	line, err := last.ReadLine()
	require.NoError(t, err)
	require.Equal(t, "ready", line)
}
