// Command bench measures Semel's overhead, as ratios against the same work done
// without it. README.md explains each benchmark.
//
//	make bench
//	make bench RUN='^inline'
//	go run . -run '^inline' -rounds 1 -for 1s
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"regexp"
	"syscall"
	"time"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:], os.Stdout, os.Stderr); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string, stdout, stderr io.Writer) (err error) {
	if isChild, err := runAsChild(ctx, stdout, stderr); isChild {
		return err
	}
	b, err := configure(args, stdout, stderr)
	if err != nil {
		return err
	}
	if b.standby {
		removeServers, startErr := useStandby(ctx)
		if startErr != nil {
			return startErr
		}
		defer func() { err = errors.Join(err, removeServers()) }()
	}
	stopProfiles, err := b.startProfiles()
	if err != nil {
		return err
	}
	defer stopProfiles()
	defer b.dropFixture()
	return b.measureAll(ctx)
}

// fewestEvents is the smallest backlog that gives a usable rate.
const fewestEvents = 10_000

func configure(args []string, stdout, stderr io.Writer) (*bench, error) {
	b := &bench{stdout: stdout, stderr: stderr, args: args, payload: payloadBytes}
	flags := flag.NewFlagSet("bench", flag.ContinueOnError)
	flags.SetOutput(stderr)
	names := flags.String("run", "", "run only the benchmarks that match this regular expression")
	flags.IntVar(&b.rounds, "rounds", 5, "pairs of rounds for each ratio; the median is reported")
	flags.DurationVar(&b.round, "for", 5*time.Second, "duration of a round")
	flags.IntVar(&b.messages, "messages", 50_000, "messages of a topic or queue in service.*, kafka*, amqp*, duplicate.rewind* and relay.amqp; queued.kafka_vs_direct takes four times as many")
	flags.IntVar(&b.rows, "rows", 1_000_000, "rows in row.bytes and erase.seconds")
	flags.IntVar(&b.waiting, "waiting", 1_000_000, "messages that wait in the topic in run.rss_mb, in the inbox in inbox.rss_mb and inbox.due_p99_ms, and as timers in timers.*")
	flags.IntVar(&b.passed, "passed", 1_000_000, "messages that have passed the inbox in stored.held_snapshot")
	flags.IntVar(&b.events, "events", 0, "events in the backlog of relay.*; the Kafka benchmarks use half as many, cdc.vs_polling a quarter (default 400000, with -old 100000)")
	flags.IntVar(&b.handled, "handled", 10_000_000, "earlier records in growth.*")
	flags.IntVar(&b.sized, "sized", 100_000, "rows in size.*")
	flags.IntVar(&b.letters, "letters", 5_000_000, "dead letters in dlq.*_ms; twice as many messages are handled")
	flags.IntVar(&b.tenants, "tenants", 200, "schemas in tenants.ready_s")
	flags.StringVar(&b.old, "old", "", "compare with the library at these comma-separated git revisions, instead of the baselines")
	flags.BoolVar(&b.standby, "standby", false, "measure on a private primary with a synchronous standby, instead of the test database")
	flags.StringVar(&b.cpuProfile, "cpuprofile", "", "write a CPU profile of everything measured to this file")
	flags.StringVar(&b.memProfile, "memprofile", "", "write a profile of every allocation to this file")
	if err := flags.Parse(args); err != nil {
		return nil, err
	}
	if b.old != "" {
		if b.cpuProfile != "" || b.memProfile != "" {
			return nil, errors.New("-old measures in child processes and cannot write profiles")
		}
		b.events = cmp.Or(b.events, oldEvents)
	}
	b.events = cmp.Or(b.events, 400_000)
	var err error
	b.names, err = regexp.Compile(*names)
	if err != nil {
		return nil, fmt.Errorf("read -run: %w", err)
	}
	if b.rounds < 1 || b.round < 100*time.Millisecond || min(b.messages, b.rows, b.waiting, b.passed, b.handled, b.sized) < workers || min(b.events, b.letters) < fewestEvents {
		return nil, fmt.Errorf("-rounds must be at least 1, -for at least 100ms, -messages, -rows, -waiting, -passed, -handled and -sized at least %d, -letters and -events at least %d", workers, fewestEvents)
	}
	if b.tenants < 1 {
		return nil, errors.New("-tenants must be at least 1")
	}
	return b, nil
}
