// Command quick is "make test". It starts PostgreSQL and a Kafka in memory, runs the
// tests that are not marked as slow, and stops the servers again. It needs only Go.
//
//	go run ./internal/testkit/quick [-pkg './inbox ./dlq'] [-run PATTERN] [-plant NAME] [-cover]
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/semel-go/semel/internal/testkit/runpattern"
	"github.com/semel-go/semel/internal/testkit/services"
)

func main() {
	signal.Ignore(syscall.SIGPIPE) // a closed output, as under head, must not prevent the cleanup
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	go stopWithParent(stop)
	if err := run(ctx, os.Args[1:], os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "FAILED:", err)
		os.Exit(1)
	}
}

// stopWithParent notices the end of "go run", which does not pass on a SIGTERM from make.
func stopWithParent(stop func()) {
	for parent := os.Getppid(); os.Getppid() == parent; {
		time.Sleep(200 * time.Millisecond)
	}
	stop()
}

func run(ctx context.Context, args []string, stdout io.Writer) error {
	flags := flag.NewFlagSet("quick", flag.ContinueOnError)
	patterns := flags.String("pkg", "", "test only these packages, separated by spaces")
	pattern := flags.String("run", "", "run only the tests that match, as in go test")
	plant := flags.String("plant", "", "plant this known bug, which should fail the run")
	cover := flags.Bool("cover", false, "print the statement coverage of the shipped packages")
	if err := flags.Parse(args); err != nil {
		return err
	}
	packages, err := findPackages(ctx, strings.Fields(*patterns))
	if err != nil {
		return err
	}
	if _, err := runpattern.TopLevel(*pattern); err != nil {
		return err
	}
	defer services.StopServers()
	if err := startServers(ctx, stdout); err != nil {
		return err
	}
	r, err := newRunner(ctx, *plant, *cover)
	if err != nil {
		return err
	}
	defer r.close()

	report := newReport(stdout, len(packages))
	if err := r.test(ctx, packages, *pattern, report); err != nil {
		return err
	}
	if *cover {
		if err := r.printCoverage(ctx, stdout); err != nil {
			return err
		}
	}
	return report.conclude(*pattern)
}
