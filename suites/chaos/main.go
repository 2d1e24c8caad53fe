// Command chaos kills consumers, provider clients, archiving purges and relays.
// It checks that no message, call or event is lost, doubled or reordered. See
// package campaign.
//
//	go run ./suites/chaos -n 300
//	SEMEL_TEST_BATCH=10 go run ./suites/chaos -n 300
//	go run ./suites/chaos -n 150 -broker calls,typed-calls
//	go run ./suites/chaos -n 60 -broker archive
//	go run ./suites/chaos -point flapping-dependency,flapping-database
//	go run ./suites/chaos -n 50 -mutant no-claim -broker memory,kafka -point after-commit
//	go run ./suites/chaos -n 0 -relay-events 100000 -broker rabbitmq
//	go run ./suites/chaos -n 0 -engine replication
//
// It prints one line per point and broker and a summary, first for consumers
// and then for relays. It exits with status 1 unless all campaigns pass. It
// skips campaigns that the chosen point or mutant does not apply to.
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

	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/suites/chaos/campaign"
	"github.com/semel-go/semel/suites/chaos/wire"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:], os.Stdout, os.Stderr); err != nil {
		fmt.Fprintln(os.Stderr, "chaos:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string, stdout, stderr io.Writer) error {
	campaigns, err := configure(args, stderr)
	if err != nil {
		return err
	}
	if err := campaigns.chooseByMutant(ctx); err != nil {
		return err
	}
	var errs []error
	if campaigns.consumers.Kills > 0 {
		summary, err := campaign.Run(ctx, campaigns.consumers)
		if err != nil {
			return err
		}
		summary.Write(stdout)
		errs = append(errs, summary.Err())
	}
	for _, point := range campaigns.flaps {
		result, err := campaign.RunFlapping(ctx, point, campaigns.consumers.Mutant)
		if err != nil {
			return errors.Join(append(errs, err)...)
		}
		result.Write(stdout)
		errs = append(errs, result.Failure())
	}
	for _, fleet := range campaigns.relays {
		result, err := campaign.RunRelays(ctx, fleet)
		if err != nil {
			return errors.Join(append(errs, err)...)
		}
		result.Write(stdout)
		errs = append(errs, result.Failure())
	}
	return errors.Join(errs...)
}

// campaigns lists the campaigns to run.
type campaigns struct {
	consumers campaign.Config        // skipped if Kills is 0
	relays    []campaign.FleetConfig // one for each broker
	flaps     []wire.Point
}

func configure(args []string, stderr io.Writer) (p campaigns, err error) {
	flags := flag.NewFlagSet("chaos", flag.ContinueOnError)
	flags.SetOutput(stderr)
	var fleet campaign.FleetConfig
	flags.IntVar(&p.consumers.Kills, "n", 300, "total consumer kills over all points and brokers; 0 skips consumers")
	flags.StringVar(&p.consumers.Old, "old", "", "build half of the consumers, callers and relays from this git revision; other campaigns are left out")
	flags.IntVar(&fleet.Events, "relay-events", 100_000, "events to publish while relays are killed; 0 skips relays")
	flags.IntVar(&fleet.Kills, "relay-kills", 10, "relay kills per point")
	flags.IntVar(&fleet.Relays, "relays", 16, "number of concurrent relay processes")
	flags.StringVar(&p.consumers.Mutant, "mutant", "", "build the consumers, or the relays, with this mutant")
	points := flags.String("point", "", fmt.Sprintf("any of %v for consumers, %v for relays, %v for calls, %v for an archive, %v for pauses, comma-separated; empty is all", wire.Points(), wire.RelayPoints(), wire.CallPoints(), wire.ArchivePoints(), wire.FlapPoints()))
	engine := flags.String("engine", "", "engine of the relays: polling (the default) or replication")
	allBrokers := slices.Concat(wire.Brokers(), wire.CallBrokers(), []wire.Broker{wire.Archive})
	brokers := flags.String("broker", "", fmt.Sprintf("any of %v, comma-separated; empty is all for consumers, and Kafka for relays", allBrokers))
	if err := flags.Parse(args); err != nil {
		return p, err
	}
	fleet.Replication = *engine == "replication"
	switch {
	case !fleet.Replication && *engine != "" && *engine != "polling":
		return p, fmt.Errorf("-engine is %q: it must be polling or replication", *engine)
	case p.consumers.Kills < 0:
		return p, fmt.Errorf("-n is %d: it must not be negative", p.consumers.Kills)
	case fleet.Events < 0 || fleet.Kills < 1 || fleet.Relays < 1:
		return p, fmt.Errorf("-relay-events is %d, -relay-kills %d, -relays %d: they must be positive", fleet.Events, fleet.Kills, fleet.Relays)
	}
	selected, err := wire.Select(*points, slices.Concat(wire.Points(), wire.RelayPoints(), wire.CallPoints(), wire.ArchivePoints(), wire.FlapPoints()))
	if err != nil {
		return p, fmt.Errorf("-point: %w", err)
	}
	p.consumers.Points, fleet.Points = selected, intersect(wire.RelayPoints(), selected)
	p.consumers.Brokers, err = wire.Select(*brokers, allBrokers)
	if err != nil {
		return p, fmt.Errorf("-broker: %w", err)
	}
	// With a mutant or without consumers, the flapping points run only if they are named.
	if slices.Contains(p.consumers.Brokers, wire.RabbitMQ) && (*points != "" || p.consumers.Kills > 0 && p.consumers.Mutant == "") {
		p.flaps = intersect(selected, wire.FlapPoints())
	}
	fleet.Old = p.consumers.Old
	if fleet.Old != "" {
		p.consumers.Brokers = intersect(p.consumers.Brokers, append(wire.Brokers(), wire.CallBrokers()...))
		p.flaps = nil
	}
	if len(p.consumers.Brokers) == 0 || p.consumers.Groups() == 0 {
		p.consumers.Kills = 0
	}
	p.consumers.Progress, fleet.Progress, fleet.Mutant = stderr, stderr, p.consumers.Mutant
	p.consumers.MaxBatch = services.MaxBatch()
	relayBrokers := []wire.Broker{wire.Kafka}
	if *brokers != "" {
		relayBrokers = intersect(p.consumers.Brokers, []wire.Broker{wire.Kafka, wire.RabbitMQ})
	}
	for _, fleet.Broker = range relayBrokers {
		if fleet.Events > 0 && len(fleet.Points) > 0 {
			p.relays = append(p.relays, fleet)
		}
	}
	if fleet.Old != "" && p.consumers.Kills == 0 && len(p.relays) == 0 {
		return p, errors.New("-old: the selection has no consumers, callers or relays")
	}
	return p, nil
}

// chooseByMutant skips relays or consumers if the mutant does not affect them.
func (p *campaigns) chooseByMutant(ctx context.Context) error {
	if p.consumers.Mutant == "" {
		return nil
	}
	ofRelays, err := campaign.MutatesRelay(ctx, p.consumers.Mutant)
	switch {
	case err != nil:
		return err
	case ofRelays && len(p.relays) > 0:
		p.consumers.Kills = 0
	default:
		p.relays = nil
	}
	return nil
}

func intersect[T comparable](selected, known []T) []T {
	return slices.DeleteFunc(slices.Clone(selected), func(v T) bool { return !slices.Contains(known, v) })
}
