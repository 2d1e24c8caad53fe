package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/semel-go/semel/internal/testkit/overlay"
	"github.com/semel-go/semel/internal/testkit/services"
)

// The packages and tests that run at once must share the server's 300 connections.
const maxPackages = 4

var errInterrupted = errors.New("interrupted")

// runner starts the go command for the tests.
type runner struct {
	env []string
	dir string // temporary; holds a plant and the coverage

	// coverDir is empty unless the run measures coverage.
	coverDir string
}

func newRunner(ctx context.Context, plant string, cover bool) (*runner, error) {
	goFlags, err := exec.CommandContext(ctx, "go", "env", "GOFLAGS").Output()
	if err != nil {
		return nil, fmt.Errorf("read GOFLAGS: %w", err)
	}
	dir, err := os.MkdirTemp("", "semel-quick-")
	if err != nil {
		return nil, err
	}
	r := &runner{dir: dir}
	// These go into GOFLAGS, so that they also reach the programs that tests build.
	flags := strings.Fields(string(goFlags))
	if plant != "" {
		flag, err := overlay.Flag(ctx, plant, dir)
		if err != nil {
			r.close()
			return nil, err
		}
		flags = append(flags, flag)
	}
	if cover {
		r.coverDir, flags = dir, append(flags, "-coverpkg="+module+"/...")
	}
	// Slow and long tests are skipped, and so are those that lack RabbitMQ, also in CI.
	r.env = slices.Concat(os.Environ(), []string{
		"GOFLAGS=" + strings.Join(flags, " "), "CI=false", "SEMEL_SERVICES=", services.AllVariable + "=",
	})
	return r, nil
}

func (r *runner) close() { _ = os.RemoveAll(r.dir) }

// test runs "go test" once, and passes its events to report. It fails if that command does.
func (r *runner) test(ctx context.Context, packages []string, pattern string, report *report) error {
	args := slices.Concat([]string{"test"}, packages, []string{
		"-json", "-count=1", "-vet=off", "-timeout=10m", "-run=" + pattern,
		"-p=" + strconv.Itoa(min(runtime.GOMAXPROCS(0)+1, maxPackages)), "-parallel=" + strconv.Itoa(services.Parallel),
	})
	if r.coverDir != "" { // GOCOVERDIR is for the programs that a test starts
		args = append(args, "-exec=env GOCOVERDIR="+r.coverDir, "-test.gocoverdir="+r.coverDir)
	}
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Env, cmd.Stderr = r.env, os.Stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // lets go remove its temporary folder
	cmd.WaitDelay = 5 * time.Second
	events, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	failures := report.read(events)
	exit := cmd.Wait()
	switch {
	case ctx.Err() != nil:
		return errInterrupted
	case failures != nil:
		return failures
	case exit != nil:
		return fmt.Errorf("go test: %w", exit)
	}
	return nil
}

// printCoverage sums the statements of the shipped packages.
func (r *runner) printCoverage(ctx context.Context, out io.Writer) error {
	path := filepath.Join(r.dir, "profile")
	if text, err := exec.CommandContext(ctx, "go", "tool", "covdata", "textfmt", "-i", r.coverDir, "-o", path).CombinedOutput(); err != nil {
		return fmt.Errorf("merge the coverage: %w: %s", err, text)
	}
	profile, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	var all, covered int
	for line := range strings.Lines(string(profile)) {
		var block string
		var statements, runs int
		if _, err := fmt.Sscan(line, &block, &statements, &runs); err != nil || !isShipped(relative(block)) {
			continue // the first line names the mode
		}
		all += statements
		if runs > 0 {
			covered += statements
		}
	}
	fmt.Fprintf(out, "COVERAGE %.1f%% of %d shipped statements\n", 100*float64(covered)/float64(all), all)
	return nil
}
