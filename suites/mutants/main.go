// Command mutants injects mutants, which are known bugs, one at a time, and checks that the
// designated tests (proofs) catch them.
//
//	go run ./suites/mutants [-proofs first] [NAME,...]
//
// It prints one line per mutant and a summary, and exits with status 1 unless
// all are caught. Every proof also runs without a bug, because a test that
// always fails proves nothing. With SEMEL_TEST_BATCH=10 the proofs use batches.
// With -proofs first, each mutant gets only its first proof.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/semel-go/semel/internal/testkit/overlay"
	"github.com/semel-go/semel/internal/testkit/services"
)

// parallel is how many proofs run at once. Most of them wait for services.
const parallel = 4

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:], os.Stdout, os.Stderr); err != nil {
		fmt.Fprintln(os.Stderr, "mutants:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string, stdout, stderr io.Writer) error {
	flags := flag.NewFlagSet("mutants", flag.ContinueOnError)
	flags.SetOutput(stderr)
	proofs := flags.String("proofs", "all", "the proofs of each mutant to run: all or first")
	if err := flags.Parse(args); err != nil {
		return err
	}
	names := strings.Fields(strings.ReplaceAll(strings.Join(flags.Args(), ","), ",", " "))
	mutants, err := choose(catalogue(), names)
	if err != nil {
		return err
	}
	if mutants, err = withProofs(mutants, *proofs); err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "semel-mutants-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	root, err := services.Root()
	if err != nil {
		return err
	}
	b := &builder{root: root, dir: dir, find: overlay.Find}
	results := prove(ctx, b, mutants, stderr)
	caught := 0
	for _, r := range results {
		fmt.Fprintln(stdout, r)
		if r.caught() {
			caught++
		}
	}
	fmt.Fprintf(stdout, "MUTANTS n=%d caught=%d\n", len(results), caught)
	if caught < len(results) {
		return fmt.Errorf("%d of %d mutants were not caught", len(results)-caught, len(results))
	}
	return ctx.Err()
}

// withProofs returns the mutants with "all" their proofs, or with the "first" of each.
func withProofs(mutants []mutant, which string) ([]mutant, error) {
	switch which {
	case "all":
		return mutants, nil
	case "first":
		mutants = slices.Clone(mutants)
		for i := range mutants {
			mutants[i].proofs = mutants[i].proofs[:1]
		}
		return mutants, nil
	}
	return nil, fmt.Errorf("-proofs is %q: use all or first", which)
}

// choose returns the named mutants, or all mutants if names is empty.
func choose(all []mutant, names []string) ([]mutant, error) {
	if len(names) == 0 {
		return all, nil
	}
	var chosen []mutant
	for _, name := range names {
		i := slices.IndexFunc(all, func(m mutant) bool { return m.name == name })
		if i < 0 {
			return nil, fmt.Errorf("unknown mutant %q", name)
		}
		chosen = append(chosen, all[i])
	}
	return chosen, nil
}
