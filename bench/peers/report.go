package main

import (
	"errors"
	"fmt"
	"io"
	"math"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/semel-go/semel/internal/testkit/goal"
)

func (b bench) printSetup(w io.Writer, server string, sides []side) {
	fmt.Fprintf(w, "%s; %s, %d cores; %s\n\n", server, runtime.Version(), runtime.NumCPU(), withVersion("github.com/jackc/pgx/v5"))
	fmt.Fprintf(w, "Each message updates the balance of one of %d accounts.\n", accounts)
	fmt.Fprintf(w, "%d partitions with separate accounts deliver from memory, without a broker.\n", partitions)
	fmt.Fprintf(w, "Each round has new tables and %d connections. Its untimed warm-up delivers %d messages twice.\n", connections, partitions*warmUpMessages)
	fmt.Fprintf(w, "Rounds: %d of %s (%s for sides that only give context), timed until the last effect is committed.\n", b.rounds, b.duration, b.duration/2)
	fmt.Fprintf(w, "Each side runs on %s, then with %s to the database. A BENCH line judges %[1]s, unless its name ends in _remote.\n", loopback, remote)
	fmt.Fprintln(w, "A side that ends in .handling has no such warm-up. Its clock starts when a tenth of its stored messages is handled.")
	fmt.Fprintln(w, "Each peer is compared with the side of Semel that stores and handles as many messages at once.")
	if slices.ContainsFunc(sides, side.usesBroker) {
		fmt.Fprintln(w, "A side that begins with kafka or amqp differs: it consumes from that real broker, where its whole backlog is published first.")
		fmt.Fprintln(w, "The first and the last tenth of the backlog are not timed. A BENCH line with .batch compares Semel's batches with a peer that has none.")
	}
	for _, s := range sides {
		fmt.Fprintf(w, "\n%s\n", s.name)
		for _, module := range s.modules {
			fmt.Fprintf(w, "  module:   %s\n", withVersion(module))
		}
		fmt.Fprintf(w, "  settings: %s\n  timed:    %s\n  load:     %d per call, of %d bytes", s.settings, s.timed, s.poll, s.messageBytes())
		if s.backlog > 0 && !s.storesFirst {
			fmt.Fprintf(w, ", paused above a backlog of %d", s.backlog)
		}
		fmt.Fprintln(w)
	}
	fmt.Fprintln(w)
}

func withVersion(module string) string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, dep := range info.Deps {
			if dep.Path == module {
				return module + " " + dep.Version
			}
		}
	}
	return module + " (unknown version)"
}

// report prints the table and the BENCH lines. It returns an error for each row with
// lost or doubled effects.
func report(w io.Writer, sides []side, results map[link]bySide) error {
	var errs []error
	sides = slices.SortedFunc(slices.Values(sides), func(a, b side) int { return strings.Compare(a.name, b.name) })
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\nside\tnetwork\trate\tmin\tmax\teffects\tlost\tdoubled")
	for _, over := range allLinks() {
		for _, s := range sides {
			errs = append(errs, printRow(table, s.name, over, results[over]))
		}
	}
	errs = append(errs, table.Flush())
	fmt.Fprintln(w)
	var summary goal.Summary
	for _, s := range sides {
		for _, c := range s.comparisons() {
			fmt.Fprintln(w, benchLine(&summary, c, results[c.over]))
		}
	}
	fmt.Fprintln(w, &summary)
	return errors.Join(errs...)
}

// printRow returns an error if the side lost or doubled effects.
func printRow(table io.Writer, name string, over link, results bySide) error {
	var effects, lost, doubled int
	for _, r := range results[name] {
		effects, lost, doubled = effects+r.effects, lost+r.lost, doubled+r.doubled
	}
	own := rates(results[name])
	fmt.Fprintf(table, "%s\t%s\t%.0f messages/s\t%.0f\t%.0f\t%d\t%d\t%d\n", name, over, median(own), slices.Min(own), slices.Max(own), effects, lost, doubled)
	if lost+doubled > 0 {
		return fmt.Errorf("%s (%s) lost %d effects and doubled %d", name, over, lost, doubled)
	}
	return nil
}

// comparison is one BENCH line: the ratio of a side of Semel to a peer.
type comparison struct {
	name, ours, theirs string
	over               link
	goal               goal.Goal
}

// comparisons returns the BENCH lines of a peer. Only a peer on a broker is also judged with the delay.
func (s side) comparisons() (lines []comparison) {
	links := []link{loopback}
	if s.usesBroker() {
		links = allLinks()
	}
	for _, over := range links {
		if s.match != "" {
			lines = append(lines, comparison{name: s.name + over.suffix(), ours: s.match, theirs: s.name, over: over, goal: s.goal})
		}
		if s.batchMatch != "" {
			lines = append(lines, comparison{name: s.name + ".batch" + over.suffix(), ours: s.batchMatch, theirs: s.name, over: over, goal: s.batchGoal})
		}
	}
	for i, line := range lines {
		if figure, ok := routerFigures[line.name]; ok {
			lines[i].goal = line.goal.Published(figure)
		}
	}
	return lines
}

func benchLine(summary *goal.Summary, c comparison, results bySide) string {
	ours, theirs := results[c.ours], results[c.theirs]
	pairs := ratios(ours, theirs)
	value := math.Round(median(pairs)*1000) / 1000 // judged as printed
	verdict := summary.Judge(c.name, c.goal, value)
	return fmt.Sprintf("BENCH %s %.3f (%s; min %.3f, max %.3f of %d pairs; [%s %.0f/s, %s %.0f/s])",
		c.name, value, verdict, slices.Min(pairs), slices.Max(pairs), len(pairs),
		c.ours, median(rates(ours)), strings.TrimPrefix(c.theirs, "peers."), median(rates(theirs)))
}

func rates(results []result) []float64 {
	values := make([]float64, len(results))
	for i, r := range results {
		values[i] = r.rate
	}
	return values
}

// ratios compares the rounds of the same cycle.
func ratios(ours, theirs []result) []float64 {
	values := rates(ours)
	for i, r := range theirs {
		values[i] /= r.rate
	}
	return values
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}
