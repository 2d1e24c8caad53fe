// Command peers measures Semel beside Watermill, River, DBOS, GORM and handwritten
// SQL, on one PostgreSQL. Its output explains the settings and the timed work of each.
// It also compares a service with Watermill's router on real Kafka and RabbitMQ.
// Each side runs on loopback, and again with a delay in each round trip.
//
//	make bench-peers
//	make bench-peers RUN=river ROUNDS=1 FOR=1s
//	make bench-peers RUN='^(kafka|amqp)'
//
// The exit status is 1 if a round fails, or if any side loses or doubles an effect.
// A missed goal does not change it.
//
// The module is not in go.work, because the peers would raise the versions of the
// library's dependencies. Outside make, set GOWORK=off.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"regexp"
	"runtime/pprof"
	"slices"
	"syscall"
	"time"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Getenv("SEMEL_TEST_DATABASE_URL"), os.Args[1:], os.Stdout, os.Stderr); err != nil {
		fmt.Fprintln(os.Stderr, "peers:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, url string, args []string, stdout, stderr io.Writer) (err error) {
	b := bench{url: url, stallTimeout: time.Minute}
	flags := flag.NewFlagSet("peers", flag.ContinueOnError)
	flags.SetOutput(stderr)
	pattern := flags.String("run", "", "measure only the sides that this regular expression matches, and Semel beside those peers")
	flags.IntVar(&b.rounds, "rounds", 5, "rounds of each side; the median is judged")
	flags.DurationVar(&b.duration, "for", 5*time.Second, "duration of a round")
	profile := flags.String("cpuprofile", "", "write a CPU profile to this file; its label \"side\" has the name of each side")
	if err := flags.Parse(args); err != nil {
		return err
	}
	if b.rounds < 1 || b.duration <= 0 {
		return errors.New("-rounds and -for must be positive")
	}
	sides, err := selectSides(*pattern)
	if err != nil {
		return err
	}
	server, err := serverSettings(ctx, url)
	if err != nil {
		return err
	}
	if *profile != "" {
		stop, startErr := startProfile(*profile)
		if startErr != nil {
			return fmt.Errorf("start the CPU profile: %w", startErr)
		}
		defer func() { err = errors.Join(err, stop()) }()
	}
	b.printSetup(stdout, server, sides)
	results := map[link]bySide{}
	for _, over := range allLinks() {
		results[over], err = b.measure(ctx, sides, over, stderr)
		if err != nil {
			return err
		}
	}
	return report(stdout, sides, results)
}

func startProfile(path string) (stop func() error, err error) {
	file, err := os.Create(path)
	if err != nil {
		return nil, err
	}
	if err := pprof.StartCPUProfile(file); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return func() error {
		pprof.StopCPUProfile()
		return file.Close()
	}, nil
}

func selectSides(pattern string) ([]side, error) {
	names, err := regexp.Compile(pattern)
	if err != nil {
		return nil, fmt.Errorf("read -run: %w", err)
	}
	wanted := map[string]bool{}
	for _, s := range allSides() {
		if names.MatchString(s.name) {
			wanted[s.name], wanted[s.match], wanted[s.batchMatch] = true, true, true
		}
	}
	sides := slices.DeleteFunc(allSides(), func(s side) bool { return !wanted[s.name] })
	if len(sides) == 0 {
		return nil, fmt.Errorf("read -run: no side matches %q", pattern)
	}
	return sides, nil
}
