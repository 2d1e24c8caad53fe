// Package example is the harness of the examples. It starts services and
// processes, prints progress and results, and cleans up. Applications need none
// of this code.
package example

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/semel-go/semel/examples/internal/procs"
)

// Program is an example.
type Program struct {
	Name string

	// Run is the entry point of the parent process.
	Run func(ctx context.Context, args []string, out io.Writer) error

	// Roles maps the first argument of a child process to its entry point.
	Roles map[string]Role
}

// Role is the entry point of a child process.
type Role func(args []string) error

// Child returns a Role that reads its config from the parent and runs work
// until the parent stops it.
func Child[C any](work func(ctx context.Context, config C) error) Role {
	return func([]string) error {
		var config C
		return procs.RunChild(os.Stdin, &config, func(ctx context.Context) error { return work(ctx, config) })
	}
}

// Main is the main function of an example. The exit status is 0 on success, 1
// on failure and 2 for invalid flags.
func Main(p Program) {
	switch err := p.run(os.Args[1:]); {
	case err == nil, errors.Is(err, flag.ErrHelp):
	case errors.Is(err, ErrUsage):
		fmt.Fprintf(os.Stderr, "%s: %s\n", p.Name, err)
		os.Exit(2)
	default:
		fmt.Fprintf(os.Stderr, "%s: %s\n", p.Name, err)
		os.Exit(1)
	}
}

func (p Program) run(args []string) error {
	if len(args) > 0 {
		if role := p.Roles[args[0]]; role != nil {
			return role(args[1:])
		}
	}
	// A closed output pipe (head, less) must not prevent the cleanup.
	signal.Ignore(syscall.SIGPIPE)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	context.AfterFunc(ctx, stop) // a second Ctrl-C exits immediately
	err := p.Run(ctx, args, os.Stdout)
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("interrupted (%w)", err)
	}
	return err
}
