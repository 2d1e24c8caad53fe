// Command plants injects known bugs (plants) one at a time, and checks that the
// designated tests (proofs) catch them.
//
//	go run ./suites/plants [-proofs first] [NAME,...]
//
// It prints one line per plant and a summary, and exits with status 1 unless
// all are caught. Every proof also runs without a bug, because a test that
// always fails proves nothing. With SEMEL_TEST_BATCH=10 the proofs use batches.
// With -proofs first, each plant gets only its first proof.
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
		fmt.Fprintln(os.Stderr, "plants:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string, stdout, stderr io.Writer) error {
	flags := flag.NewFlagSet("plants", flag.ContinueOnError)
	flags.SetOutput(stderr)
	proofs := flags.String("proofs", "all", "the proofs of each plant to run: all or first")
	if err := flags.Parse(args); err != nil {
		return err
	}
	names := strings.Fields(strings.ReplaceAll(strings.Join(flags.Args(), ","), ",", " "))
	plants, err := choose(catalogue(), names)
	if err != nil {
		return err
	}
	if plants, err = withProofs(plants, *proofs); err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "semel-plants-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	root, err := services.Root()
	if err != nil {
		return err
	}
	b := &builder{root: root, dir: dir, find: overlay.Find}
	results := prove(ctx, b, plants, stderr)
	caught := 0
	for _, r := range results {
		fmt.Fprintln(stdout, r)
		if r.caught() {
			caught++
		}
	}
	fmt.Fprintf(stdout, "PLANTS n=%d caught=%d\n", len(results), caught)
	if caught < len(results) {
		return fmt.Errorf("%d of %d plants were not caught", len(results)-caught, len(results))
	}
	return ctx.Err()
}

// withProofs returns the plants with "all" their proofs, or with the "first" of each.
func withProofs(plants []plant, which string) ([]plant, error) {
	switch which {
	case "all":
		return plants, nil
	case "first":
		plants = slices.Clone(plants)
		for i := range plants {
			plants[i].proofs = plants[i].proofs[:1]
		}
		return plants, nil
	}
	return nil, fmt.Errorf("-proofs is %q: use all or first", which)
}

// choose returns the named plants, or all plants if names is empty.
func choose(all []plant, names []string) ([]plant, error) {
	if len(names) == 0 {
		return all, nil
	}
	var chosen []plant
	for _, name := range names {
		i := slices.IndexFunc(all, func(p plant) bool { return p.name == name })
		if i < 0 {
			return nil, fmt.Errorf("unknown plant %q", name)
		}
		chosen = append(chosen, all[i])
	}
	return chosen, nil
}
