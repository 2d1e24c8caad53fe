package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/semel-go/semel/internal/testkit/services"
)

func main() {
	if len(os.Args) > 1 && os.Args[1] == childArgument {
		os.Exit(consume(os.Stdin, os.Stdout, os.Stderr))
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	err := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	if err == nil {
		return
	}
	fmt.Fprintln(os.Stderr, "soak:", err)
	if errors.Is(err, errUsage) {
		os.Exit(2)
	}
	os.Exit(1)
}

// errUsage is returned by run before it has started anything.
var errUsage = errors.New("bad usage")

func run(ctx context.Context, args []string, stdout, stderr io.Writer) error {
	cfg, err := configure(args, stderr)
	if err != nil {
		return fmt.Errorf("%w: %w", errUsage, err)
	}
	result, err := soak(ctx, cfg, stderr)
	if err != nil {
		return err
	}
	result.write(stdout)
	return result.err()
}

type config struct {
	length time.Duration

	// rate is the number of messages per second and broker, without copies.
	rate int

	mutant string

	// disturbances are applied in turn.
	disturbances []disturbance
}

// Mutants of the child itself. Those of the library are in internal/testkit/overlay.
const (
	mutantLeak           = "leak"
	mutantLeakConnection = "leak-connection"
)

func configure(args []string, stderr io.Writer) (cfg config, err error) {
	mutants := []string{"", mutantLeak, mutantLeakConnection}
	flags := flag.NewFlagSet("soak", flag.ContinueOnError)
	flags.SetOutput(stderr)
	flags.DurationVar(&cfg.length, "for", time.Hour, "how long to send")
	flags.IntVar(&cfg.rate, "rate", 300, "messages per second for each broker")
	list := flags.String("disturb", "", fmt.Sprintf("any of %s; empty is all, in this order", names()))
	flags.StringVar(&cfg.mutant, "mutant", "", fmt.Sprintf("give the consumer this mutant: one of %q", mutants))
	if err := flags.Parse(args); err != nil {
		return cfg, err
	}
	var errs []error
	if flags.NArg() > 0 {
		errs = append(errs, fmt.Errorf("%q is not a flag", flags.Arg(0)))
	}
	if cfg.length < 5*time.Second {
		errs = append(errs, fmt.Errorf("-for is %s: it must be at least 5s, or there is no trend to see", cfg.length))
	}
	if cfg.rate < 20 || cfg.rate > 10_000 {
		errs = append(errs, fmt.Errorf("-rate is %d: it must be from 20 to 10000", cfg.rate))
	}
	cfg.disturbances, err = choose(*list)
	if err != nil {
		errs = append(errs, err)
	}
	if !slices.Contains(mutants, cfg.mutant) {
		errs = append(errs, fmt.Errorf("-mutant is %q: it must be one of %q", cfg.mutant, mutants))
	}
	for _, name := range []string{services.PostgresVariable, services.KafkaVariable, services.RabbitMQVariable} {
		if os.Getenv(name) == "" {
			errs = append(errs, fmt.Errorf("%s is not set: use 'make soak', which starts the services", name))
		}
	}
	return cfg, errors.Join(errs...)
}

// Long runs are sampled at most every ten seconds and disturbed every few
// minutes. Short runs scale these intervals down, so that each disturbance
// occurs.

func (c config) sampleEvery() time.Duration  { return max(c.length/360, 250*time.Millisecond) }
func (c config) disturbEvery() time.Duration { return min(c.length/10, 2*time.Minute) }
func (c config) freeze() time.Duration       { return min(c.length/12, 15*time.Second) }
func (c config) visit() time.Duration        { return min(c.length/9, 20*time.Second) }

// stallTimeout is the maximum time without progress after the load ends.
func (c config) stallTimeout() time.Duration { return min(max(c.length, 20*time.Second), stepTimeout) }

// poisonIn returns the number of messages per poison message. A short run gets
// about twenty poison messages.
func (c config) poisonIn() int {
	return min(max(c.rate*int(c.length/time.Second)/20, 20), 5000)
}
