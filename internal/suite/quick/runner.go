package main

import (
	"bytes"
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

	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/internal/suite/plants/overlay"
	"github.com/semel-go/semel/internal/testkit/quicklist"
	"github.com/semel-go/semel/internal/testkit/runpattern"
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
	// A missing RabbitMQ skips its tests, also in CI. The long sizes belong to "make test-all".
	r.env = slices.Concat(os.Environ(), []string{
		"GOFLAGS=" + strings.Join(flags, " "), "CI=false", "SEMEL_SERVICES=", services.AllVariable + "=",
	})
	return r, nil
}

func (r *runner) close() { _ = os.RemoveAll(r.dir) }

// runAll tests the first package alone. That compiles the dependencies once, which concurrent
// go commands would each compile for themselves.
func (r *runner) runAll(ctx context.Context, p plan, report *report) error {
	test := func(pkg testPackage) error {
		result := r.test(ctx, pkg, p.pattern)
		if ctx.Err() != nil {
			return errInterrupted
		}
		report.add(result)
		return nil
	}
	rest := p.packages[1:]
	if err := test(p.packages[0]); err != nil || len(rest) == 0 {
		return err
	}
	r.compile(ctx, rest)

	var group errgroup.Group
	group.SetLimit(min(runtime.GOMAXPROCS(0)+1, maxPackages))
	for _, pkg := range rest {
		group.Go(func() error { return test(pkg) })
	}
	return group.Wait()
}

// compile fills the build cache. It ignores errors, because "go test" reports them with their package.
func (r *runner) compile(ctx context.Context, packages []testPackage) {
	args := []string{"list", "-export"}
	for _, pkg := range packages {
		args = append(args, pkg.path)
	}
	_ = r.command(ctx, args...).Run()
}

func (r *runner) test(ctx context.Context, pkg testPackage, pattern string) result {
	args := []string{
		"test", pkg.path, "-json", "-count=1", "-vet=off", "-timeout=10m", "-parallel=" + strconv.Itoa(quicklist.Parallel),
		"-run=" + runpattern.Within(pkg.tests, pattern),
	}
	if r.coverDir != "" { // GOCOVERDIR is for the programs that a test starts
		args = append(args, "-exec=env GOCOVERDIR="+r.coverDir, "-test.gocoverdir="+r.coverDir)
	}
	var events, stderr bytes.Buffer
	cmd := r.command(ctx, args...)
	cmd.Stdout, cmd.Stderr = &events, &stderr
	began := time.Now()
	err := cmd.Run()
	res := readEvents(pkg.path, &events)
	res.took = time.Since(began)
	if err != nil {
		res.failed, res.failure = true, res.failure+stderr.String()
	}
	return res
}

func (r *runner) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Env = r.env
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // lets go remove its temporary folder
	cmd.WaitDelay = 5 * time.Second
	return cmd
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
		if _, err := fmt.Sscan(line, &block, &statements, &runs); err != nil || !quicklist.IsShipped("."+strings.TrimPrefix(block, module)) {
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
