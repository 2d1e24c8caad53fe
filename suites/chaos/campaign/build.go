package campaign

import (
	"context"
	"fmt"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/semel-go/semel/internal/testkit/overlay"
	"github.com/semel-go/semel/suites/chaos/wire"
)

// The children's programs.
const (
	consumerProgram = "github.com/semel-go/semel/suites/chaos/child"
	relayProgram    = "github.com/semel-go/semel/suites/chaos/relay"
	callerProgram   = "github.com/semel-go/semel/suites/chaos/caller"
	archiverProgram = "github.com/semel-go/semel/suites/chaos/archiver"

	// providerProgram serves the callers. It is never built with a mutant.
	providerProgram = "github.com/semel-go/semel/internal/testkit/provider/simulator"
)

// programOf is the program that consumes from a broker.
func programOf(b wire.Broker) string {
	switch b {
	case wire.Calls, wire.TypedCalls:
		return callerProgram
	case wire.Archive:
		return archiverProgram
	}
	return consumerProgram
}

// buildAll builds the campaign's programs. It fails if the mutant is unknown or
// does not change them.
func (c Config) buildAll(ctx context.Context, dir string) (binaries map[string]string, err error) {
	binaries = map[string]string{}
	for _, b := range c.Brokers {
		program := programOf(b)
		if binaries[program] != "" {
			continue
		}
		binaries[program], err = build(ctx, dir, program, c.Mutant)
		if err != nil {
			return nil, err
		}
	}
	if slices.ContainsFunc(c.Brokers, wire.Broker.MakesCalls) {
		binaries[providerProgram], err = build(ctx, dir, providerProgram, "")
	}
	return binaries, err
}

// affectedBrokers returns the brokers whose program the mutant changes. If there
// are none, it returns all brokers.
func (c Config) affectedBrokers(ctx context.Context) ([]wire.Broker, error) {
	if c.Mutant == "" {
		return c.Brokers, nil
	}
	changed := map[string]bool{}
	for _, program := range []string{consumerProgram, callerProgram, archiverProgram} {
		var err error
		changed[program], err = mutates(ctx, program, c.Mutant)
		if err != nil {
			return nil, err
		}
	}
	var left []wire.Broker
	for _, b := range c.Brokers {
		if changed[programOf(b)] {
			left = append(left, b)
		}
	}
	if len(left) == 0 {
		return c.Brokers, nil
	}
	return left, nil
}

// build builds the children's program into dir, with an optional mutant.
func build(ctx context.Context, dir, program, mutant string) (binary string, err error) {
	if mutant != "" {
		changes, err := mutates(ctx, program, mutant)
		switch {
		case err != nil:
			return "", err
		case !changes: // the campaign would pass and prove nothing
			return "", fmt.Errorf("mutant %q: it changes no file of %s", mutant, path.Base(program))
		}
	}
	flag, err := overlay.Flag(ctx, mutant, dir)
	if err != nil {
		return "", err
	}
	binary = filepath.Join(dir, path.Base(program))
	_, err = goTool(ctx, "build", "-ldflags=-s -w", flag, "-o", binary, program)
	return binary, err
}

// mutates reports whether a mutant changes the program.
func mutates(ctx context.Context, program, mutant string) (bool, error) {
	edits, err := overlay.Find(mutant)
	if err != nil {
		return false, err
	}
	const format = `{{range .GoFiles}}{{$.ImportPath}}/{{.}} {{end}}{{range .EmbedFiles}}{{$.ImportPath}}/{{.}} {{end}}`
	listed, err := goTool(ctx, "list", "-deps", "-f", format, program)
	files := strings.Fields(listed)
	return slices.ContainsFunc(edits, func(e overlay.Edit) bool { return slices.Contains(files, path.Join(overlay.Module, e.File)) }), err
}

// MutatesRelay reports whether a mutant changes the relay program.
func MutatesRelay(ctx context.Context, mutant string) (bool, error) {
	return mutates(ctx, relayProgram, mutant)
}

func goTool(ctx context.Context, args ...string) (string, error) {
	var stdout, stderr strings.Builder
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("go %s: %w: %s", args[0], err, stderr.String())
	}
	return stdout.String(), nil
}
