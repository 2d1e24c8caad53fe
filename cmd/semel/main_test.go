package main_test

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

var update = flag.Bool("update", false, "write the golden files instead of comparing with them")

var (
	// binary is the path of the program. It has the race detector if the tests have it.
	binary string

	// briefBinary is the program for [semel] and for completion, which start it very often. The race
	// detector makes each start several times slower, so only the long tests use it here.
	briefBinary string
)

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "semel")
	if err != nil {
		panic(err)
	}
	binary = build(dir, hasRaceDetector())
	briefBinary = binary
	if hasRaceDetector() && !services.All() {
		briefBinary = build(filepath.Join(dir, "brief"), false)
	}
	// Many tests kill the program or expect it to fail, so its exit code would hide a race.
	races := filepath.Join(dir, "race")
	if err := os.Setenv("GORACE", os.Getenv("GORACE")+" atexit_sleep_ms=0 log_path="+races); err != nil {
		panic(err)
	}
	code := services.Run(m)
	reports, _ := filepath.Glob(races + ".*")
	for _, path := range reports {
		report, _ := os.ReadFile(path)
		fmt.Printf("the program has a data race:\n%s", report)
		code = 1
	}
	_ = os.RemoveAll(dir)
	os.Exit(code)
}

// build compiles the program into dir, and returns its path.
func build(dir string, race bool) string {
	path := filepath.Join(dir, "semel")
	out, err := exec.Command("go", "build", "-race="+strconv.FormatBool(race), "-ldflags=-s -w", "-buildvcs=false", "-o", path, ".").CombinedOutput()
	if err != nil {
		panic(string(out))
	}
	return path
}

func hasRaceDetector() bool {
	info, _ := debug.ReadBuildInfo()
	return slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"})
}

// result is the output and exit code of a run.
type result struct {
	stdout, stderr string
	code           int
}

// serviceVariables are prefixes of the variables that the program must not
// inherit.
var serviceVariables = [...]string{"DATABASE_URL=", "PG", "KAFKA_", "AMQP_", "WEBHOOK_"}

// program returns a command with $DATABASE_URL set to url, or unset if url is
// empty.
func program(ctx context.Context, url string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, binary, args...)
	for _, variable := range os.Environ() {
		if !slices.ContainsFunc(serviceVariables[:], func(name string) bool { return strings.HasPrefix(variable, name) }) {
			cmd.Env = append(cmd.Env, variable)
		}
	}
	if url != "" {
		cmd.Env = append(cmd.Env, "DATABASE_URL="+url)
	}
	return cmd
}

// semel runs the program to its end. Some commands wait for a consumer to handle hundreds of messages.
func semel(t *testing.T, url string, args ...string) result {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*deadline)
	defer cancel()
	cmd := program(ctx, url, args...)
	cmd.Path = briefBinary
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := cmd.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		require.NoError(t, err)
	}
	return result{stdout.String(), stderr.String(), cmd.ProcessState.ExitCode()}
}

// mustRun runs the program on the schema of db, requires success and returns
// the output.
func mustRun(t *testing.T, db *pgtest.DB, args ...string) string {
	t.Helper()
	r := semel(t, db.URL, append(args, "-schema", db.Schema)...)
	require.Zero(t, r.code, r.stderr)
	require.Empty(t, r.stderr)
	return r.stdout
}

// requireGolden compares with testdata/name.
func requireGolden(t *testing.T, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", name)
	if *update {
		require.NoError(t, os.WriteFile(path, []byte(got), 0o600))
	}
	want, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, string(want), got)
}

const tick = 20 * time.Millisecond

// deadline is how long a test waits for a state on a busy machine.
const deadline = time.Minute

const day = 24 * time.Hour
