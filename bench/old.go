package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"github.com/semel-go/semel/internal/testkit/goal"
)

const (
	// oldBound is the lowest accepted ratio of the new code to an old revision.
	oldBound = 0.97

	// oldEvents is the default of -events with -old. Refilling a larger backlog
	// for each round would take most of the run's time.
	oldEvents = 100_000
)

// build is this program, compiled with one version of the library.
type build struct{ name, program string }

// builds returns the running program, then a build for each revision in -old.
func (b *bench) builds(ctx context.Context) ([]build, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	builds := []build{{"new", self}}
	for revision := range strings.SplitSeq(b.old, ",") {
		cmd := exec.CommandContext(ctx, "./build-old.sh", revision)
		cmd.Stderr = b.stderr
		program, err := cmd.Output()
		if err != nil {
			return nil, fmt.Errorf("build against revision %q: %w", revision, err)
		}
		builds = append(builds, build{revision, strings.TrimSpace(string(program))})
	}
	return builds, nil
}

// printAgainstOld runs Semel's side of a benchmark in one child process per
// build, and prints a line for each old build. Only one child works at a time.
func (b *bench) printAgainstOld(ctx context.Context, m benchmark, builds []build) (err error) {
	children := make([]*roundClient, len(builds))
	for i, build := range builds {
		children[i], err = b.startRoundClient(ctx, build, m.name)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, children[i].close()) }()
	}
	current, olds := children[0], children[1:]
	for round := range b.rounds {
		for i := range children {
			c := children[(round+i)%len(children)]
			if err := c.measure(); err != nil {
				return fmt.Errorf("round %d, %s: %w", round+1, c.name, err)
			}
		}
	}
	for _, old := range olds {
		r := improvement(current.last.Format, m.goal).summarize(current.series, old.series)
		fmt.Fprintln(b.stdout, r.line(&b.summary, m.name+".vs_old", goal.AtLeast(oldBound).WithoutFloor()))
	}
	return nil
}

// improvement is a ratio that exceeds 1 if the first side is better. Numbers
// other than rates are costs, such as time or memory, so their ratio is inverted, unless the goal wants more.
func improvement(format string, g goal.Goal) comparison {
	c := ratio(format)
	if format != rateFormat && !g.WantsMore() {
		c.of = func(current, old float64) float64 { return old / current }
	}
	return c
}
